import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32c } from './base/crc32c.ts';
import { encodeCommand } from './commands/command-codec.ts';
import { deleteRangeMessage, putMessage, rangeMessage } from './messages/requests.ts';
import { Machine } from './state-machine.ts';

const everyKey = { key: '\0', rangeEnd: '\0' };
const put = (key, value = 'value') => ({ type: 'put', request: putMessage.of({ key, value }) });
const list = (options) => ({ type: 'range', request: rangeMessage.of(everyKey, options) });
const txn = (success) => ({ type: 'txn', compares: [], success, failure: [] });

class Rig {
  machine = new Machine();
  #index = 1;

  constructor() {
    this.machine.raiseClusterVersion(7);
  }

  payloadOf(command, once?) {
    const origin = { incarnation: 1, sequence: ++this.#index };
    return encodeCommand(origin, command, once, 7, undefined, 1_000);
  }

  run(command, once?) {
    return this.machine.apply(this.payloadOf(command, once), this.#index).reply;
  }

  fill(count, value?, prefix = 'key/') {
    for (let from = 0; from < count; from += 1_000) {
      const length = Math.min(1_000, count - from);
      this.run(txn(Array.from({ length }, (_, at) => put(`${prefix}${from + at}`, value))));
    }
    return this;
  }

  deleteAll() {
    this.run({ type: 'deleteRange', ...deleteRangeMessage.of(everyKey) });
  }
}

test("a keys-only range in a write transaction returns the store's own pairs", () => {
  const rig = new Rig().fill(3);
  const [, { reply }] = rig.run(txn([put('z'), list({ keysOnly: true })])).results;
  assert.equal(reply.kvs[0], rig.machine.store.get('key/0'));
  assert.equal(reply.hidesValues, true);
});

test('a recorded reply has no hidden values, and they do not count toward its size', () => {
  const rig = new Rig().fill(3, 'v'.repeat(10_000));
  const { clientId } = rig.run({ type: 'registerClient' });
  const command = txn([put('z'), { type: 'txn', request: txn([list({ keysOnly: true })]) }]);
  rig.run(command, { clientId, sequence: 1, ackedBelow: 0 });
  const repeated = rig.run(command, { clientId, sequence: 1, ackedBelow: 0 });
  const { kvs } = repeated.results[1].reply.results[0].reply;
  assert.deepEqual(
    kvs.map(({ key, value }) => `${key}=${value}`),
    ['key/0=', 'key/1=', 'key/2=', 'z='],
  );
});

test('ranges beyond the memory for results are omitted, and the state is the same', () => {
  const [small, large] = [new Rig().fill(10_000), new Rig().fill(10_000)];
  large.machine.resultBytesMax = () => Infinity;
  const [few, all] = [small, large].map((rig) => {
    const { clientId } = rig.run({ type: 'registerClient' });
    const command = txn([...Array(17).fill(list()), list({ countOnly: true }), put('z')]);
    const { results } = rig.run(command, { clientId, sequence: 1, ackedBelow: 0 });
    return results
      .slice(0, -1)
      .map(({ reply }) => [reply.kvs.length, reply.count, reply.isOmitted]);
  });
  const [whole, counted] = [
    [10_000, 10_000, undefined],
    [0, 10_000, undefined],
  ];
  assert.deepEqual(all, [...Array(17).fill(whole), counted]);
  assert.deepEqual(few, [...Array(14).fill(whole), ...Array(3).fill([0, 10_000, true]), counted]);
  assert.equal(small.machine.hash(), large.machine.hash());
});

test('writes free compacted history at least as fast as they add data', () => {
  const rig = new Rig().fill(5_000);
  const { store } = rig.machine;
  rig.deleteAll();
  rig.run({ type: 'compact', revision: store.revision });
  rig.fill(5_000, undefined, 'new/');
  assert.equal(store.stateBytes, store.liveBytes);
});

test('the deletions at the compaction point are counted until the next compaction', () => {
  const rig = new Rig().fill(1_000, '', 'k'.repeat(1_000));
  const { machine } = rig;
  const compact = () => {
    rig.run({ type: 'compact', revision: machine.store.revision });
    machine.store.sweep(Infinity);
    return [machine.store.stateBytes - machine.store.liveBytes, machine.store.sweptDeletionBytes];
  };
  rig.deleteAll();
  assert.deepEqual(compact(), [0, 1_074_890]);
  rig.fill(1);
  assert.deepEqual(compact(), [0, 0]);
});

test('archiving all history at once holds little more than one copy, and loses nothing', () => {
  const value = 'v'.repeat(4_000);
  const [atOnce, inParts] = [0, 1].map(() => {
    const rig = new Rig().fill(10_000, value).fill(2_000, value);
    rig.deleteAll();
    return rig.fill(10);
  });
  const { machine } = atOnce;
  const { revision } = machine.store;
  const before = machine.stateBytes;
  const view = machine.image();
  const hashBefore = machine.hash();
  let peak = 0;
  const payload = atOnce.payloadOf({ type: 'advance', revision });
  for (const _ of machine.applySteps(payload, 100, machine.pace())) {
    machine.store.sweep(100);
    peak = Math.max(peak, machine.stateBytes);
  }
  assert.ok(peak < 1.15 * before, `${peak} bytes for a state of ${before}`);
  while (inParts.machine.store.compactRevision < revision)
    inParts.run({ type: 'archive', revision, stepsMax: 1_000, bytesMax: 2 ** 40 });
  assert.equal(machine.hash(), inParts.machine.hash());
  const viewHash = view.chunks().reduce((hash, chunk) => crc32c(chunk, 0, chunk.length, hash), 0);
  assert.equal(viewHash, hashBefore);
});
