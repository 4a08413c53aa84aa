import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testIdentity } from '../../../test/support/logs.ts';
import { write } from '../../../test/support/store-requests.ts';
import { SimDisk } from '../../../testing/sim-disk.ts';
import { thisBuild } from '../../core/cluster/cluster-version.ts';
import { membershipOf } from '../../core/raft/membership.ts';
import { Machine } from '../../core/state-machine.ts';
import { SnapshotFiles } from '../../storage/snapshots/snapshot-files.ts';
import { SnapshotReceiver } from './snapshot-receiver.ts';

const meta = { index: 5, term: 1, membership: membershipOf(['1']) };

function machineWith(megabytes) {
  const machine = new Machine();
  const value = 'v'.repeat(2 ** 20);
  for (let at = 0; at < megabytes; at++)
    write(machine.store, (txn) => txn.put({ key: `k${at}`, value, lease: '0' }));
  return machine;
}

const chunksOf = (machine) => Array.from(machine.image().chunks(), (chunk) => chunk.slice());

class Rig {
  /** What the receiver has reported and answered, in order. */
  log = [];
  term = 2;
  appliedIndex = 1;
  #diskWork = [];
  disk = new SimDisk({ seed: 1, schedule: (_operation, run) => this.#diskWork.push(run) });
  receiver = new SnapshotReceiver(new SnapshotFiles(this.disk, testIdentity), thisBuild, {
    begun: () => {},
    arriving: () => {},
    received: ({ from }) => this.log.push(`received from ${from}`),
    loading: () => this.log.push(`loading ${this.disk.list()}`),
    loaded: (machine) => this.log.push(`loaded ${machine.hash()}`),
    term: () => this.term,
    appliedIndex: () => this.appliedIndex,
    failed: assert.fail,
    wake: () => {},
  });

  link(memberId) {
    const link = { memberId, isPaused: false, partialFrames: 0 };
    link.answer = ({ ok }) => this.log.push(`${ok ? 'ok' : 'rejected'} to ${memberId}`);
    link.setPaused = (isPaused) => Object.assign(link, { isPaused });
    return link;
  }

  begin(link, term = this.term) {
    this.receiver.receive(link, { type: 'snapshotBegin', term, meta });
  }

  send(link, chunks, { ends = true } = {}) {
    for (const [number, chunk] of chunks.entries())
      this.receiver.receive(link, { type: 'snapshotChunk', index: 5, number, chunk });
    if (ends) this.receiver.receive(link, { type: 'snapshotEnd', index: 5, count: chunks.length });
  }

  run(steps = 100) {
    for (let left = steps; left > 0; left--) {
      this.receiver.step();
      while (this.#diskWork.length > 0) this.#diskWork.shift()();
    }
  }
}

test('a snapshot is checked and loaded one chunk per turn, and is durable in between', () => {
  const [rig, machine] = [new Rig(), machineWith(2)];
  const [link, chunks] = [rig.link('a'), chunksOf(machine)];
  rig.begin(link);
  rig.send(link, chunks);
  rig.run(chunks.length);
  assert.deepEqual(rig.log, []);
  rig.run(1);
  assert.deepEqual(rig.log.splice(0), ['received from a']);
  rig.receiver.install(5);
  rig.run(1 + chunks.length);
  assert.deepEqual(rig.log.splice(0), ['loading snapshot-0000000000000005-0000000000000001.snap']);
  rig.run(1);
  assert.deepEqual(rig.log, [`loaded ${machine.hash()}`, 'ok to a']);
  assert.equal(rig.receiver.isBusy, false);
});

test("a former leader's snapshot is rejected, and the current leader's continues", () => {
  const rig = new Rig();
  const [former, current] = [rig.link('former'), rig.link('current')];
  rig.begin(current);
  rig.begin(former, 1);
  rig.send(current, chunksOf(new Machine()));
  rig.run();
  assert.deepEqual(rig.log, ['rejected to former', 'received from current']);
});

test('the link is paused while the disk is behind', () => {
  const rig = new Rig();
  const link = rig.link('a');
  rig.begin(link);
  rig.send(link, chunksOf(machineWith(9)));
  assert.equal(link.isPaused, true);
  rig.run();
  assert.deepEqual([link.isPaused, rig.log], [false, ['received from a']]);
});

const endings = {
  'is truncated': (rig, link) =>
    rig.receiver.receive(link, { type: 'snapshotEnd', index: 5, count: 12 }),
  'has an invalid chunk': (rig, link) => {
    const chunk = Uint8Array.of(3, 200);
    rig.receiver.receive(link, { type: 'snapshotChunk', index: 5, number: 12, chunk });
  },
  'is from a past term': (rig) => rig.term++,
  'has been overtaken by the log': (rig) => Object.assign(rig, { appliedIndex: 6 }),
  'loses its link': (rig, link) => rig.receiver.incomingClosed(link),
};

for (const [what, end] of Object.entries(endings)) {
  test(`a snapshot that ${what} is never offered, and leaves no file`, () => {
    const rig = new Rig();
    const link = rig.link('a');
    rig.begin(link);
    rig.send(link, chunksOf(machineWith(12)).slice(0, 12), { ends: false });
    rig.run(8);
    assert.equal(rig.disk.list().length, 1);
    end(rig, link);
    rig.run();
    assert.deepEqual(rig.log, what === 'loses its link' ? [] : ['rejected to a']);
    assert.deepEqual([rig.disk.list(), link.isPaused, rig.receiver.isBusy], [[], false, false]);
  });
}
