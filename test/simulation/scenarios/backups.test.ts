import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Machine } from '../../../server/src/core/state-machine.ts';
import { MachineRestorer } from '../../../server/src/core/state-restorer.ts';
import { readEtcdSnapshot } from '../../../server/src/etcd/file/snapshot-reader.ts';
import { MemberStore } from '../../../server/src/member/store.ts';
import { BackupDecoder } from '../../../server/src/storage/snapshots/backup-decoder.ts';
import type { PutRequest, SnapshotStream } from '../../../server/src/store.ts';
import { ScriptedCluster } from '../cluster/scripted-cluster.ts';
import type { SimHost } from '../cluster/sim-host.ts';

const local = { serializable: true, minRevision: 0 };

class Stage extends ScriptedCluster {
  store(host: SimHost = this.leader): MemberStore {
    return new MemberStore(this.memberOf(host));
  }

  /** Advances the clock until the promise settles. */
  async settled<Value>(promise: Promise<Value>): Promise<Value> {
    let done = false;
    const end = (): void => {
      done = true;
    };
    promise.then(end, end);
    for (let turns = 0; !done && turns < 20_000; turns++) {
      this.pass(1);
      for (let tick = 0; tick < 5; tick++) await Promise.resolve();
    }
    return promise;
  }

  async read(stream: SnapshotStream): Promise<{ machine: Machine; decoder: BackupDecoder }> {
    const restorer = new MachineRestorer();
    const decoder = new BackupDecoder('the stream', (chunk) => restorer.push(chunk));
    for (;;) {
      const part = await this.settled(stream.next());
      if (part === undefined) break;
      decoder.push(part);
    }
    decoder.finish();
    return { machine: restorer.finish(), decoder };
  }
}

const text = 'v'.repeat(20_000);

test('a snapshot shows the state at its start, while writes and compactions continue', async () => {
  const stage = new Stage();
  for (let at = 0; at < 40; at++) stage.put(`key/${at}`, text);
  const store = stage.store();
  const { hash, appliedIndex } = await stage.settled(store.run('maintenance.hash', {}));
  const stream = await stage.settled(store.snapshot({ serializable: false, minRevision: 0 }));
  const { revision } = stream.stamp;
  const last = stage.put('key/1', 'later');
  for (let at = 0; at < 40; at++) stage.put(`key/${at}`, 'later still');
  await stage.settled(store.run('kv.compact', { revision: last, physical: false }));
  const member = stage.memberOf(stage.leader);
  stage.pass(2_000);
  assert.ok(member.machine.store.sweptRevision >= last, 'the snapshot does not delay the sweep');
  assert.ok(member.machine.retainedBytes >= text.length);
  const { machine, decoder } = await stage.read(stream);
  assert.deepEqual([machine.store.revision, machine.store.keys], [revision, 40]);
  assert.equal(decoder.header?.meta.index, appliedIndex);
  assert.deepEqual([decoder.hash, machine.hash()], [hash, hash]);
  assert.equal(member.machine.retainedBytes, 0);
  stage.check();
});

test('a snapshot in the format of etcd shows the state at its start, too', async () => {
  const stage = new Stage();
  for (let at = 0; at < 400; at++) stage.put(`key/${at % 300}`, text.slice(0, 2_000));
  const store = stage.store();
  await stage.settled(store.run('kv.compact', { revision: 350, physical: false }));
  const stream = await stage.settled(store.snapshot(local, 'etcd'));
  const parts: Uint8Array[] = [];
  for (let revision = 0; ;) {
    const part = await stage.settled(stream.next());
    if (part === undefined) break;
    parts.push(part);
    for (let at = 0; at < 10; at++) revision = stage.put(`key/${at * parts.length}`, 'later');
    await stage.settled(store.run('kv.compact', { revision, physical: false }));
  }
  const content = Buffer.concat(parts);
  assert.equal(content.length, stream.totalBytes);
  const read = (offset: number, length: number) => content.subarray(offset, offset + length);
  const restorer = new MachineRestorer();
  const file = { name: 'the stream', bytes: content.length, read };
  readEtcdSnapshot(file, (chunk) => restorer.push(chunk));
  const { store: restored } = restorer.finish();
  assert.deepEqual([restored.revision, restored.keys], [stream.stamp.revision, 300]);
});

test('closing a snapshot or stopping its member releases its revision', async () => {
  const stage = new Stage();
  for (let at = 0; at < 40; at++) stage.put('key', text);
  const store = stage.store();
  const stream = await stage.settled(store.snapshot(local));
  const { machine } = stage.memberOf(stage.leader);
  assert.ok((await stage.settled(stream.next())) !== undefined);
  assert.equal(machine.store.views.size, 1);
  stream.close();
  stream.close();
  assert.equal(machine.store.views.size, 0);
  assert.equal(await stage.settled(stream.next()), undefined);

  const other = await stage.settled(store.snapshot(local));
  stage.memberOf(stage.leader).close();
  await assert.rejects(stage.settled(other.next()), { code: 'server_stopped' });
  assert.equal(machine.store.views.size, 0);
});

test('a member serves at most eight snapshots at a time', async () => {
  const stage = new Stage(1);
  const store = stage.store();
  const open = await stage.settled(
    Promise.all(Array.from({ length: 8 }, () => store.snapshot(local))),
  );
  await assert.rejects(stage.settled(store.snapshot(local)), { code: 'too_many_requests' });
  open[3]?.close();
  (await stage.settled(store.snapshot(local))).close();
});

test('a member without a quorum serves serializable snapshots only', async () => {
  const stage = new Stage();
  stage.put('a', '1');
  stage.settle();
  const [first, second] = stage.followers;
  assert.ok(first !== undefined && second !== undefined);
  const store = stage.store(first);
  stage.cluster.crash(stage.leader);
  stage.cluster.crash(second);
  await assert.rejects(stage.settled(store.snapshot({ serializable: false, minRevision: 0 })));
  const { machine } = await stage.read(await stage.settled(store.snapshot(local)));
  assert.equal(machine.store.keys, 1);
});

test('all members return the same hash for a revision, swept or not', async () => {
  const stage = new Stage();
  const hashOf = async (revision: number, host = stage.leader) => {
    const { hash, hashRevision, compactRevision } = await stage.settled(
      stage.store(host).run('maintenance.hashKv', { revision }),
    );
    return { hash, hashRevision, compactRevision };
  };
  const revisions = Array.from({ length: 30 }, (_, at) => stage.put(`key/${at % 7}`, `${at}`));
  const [middle = 0, last = 0] = [revisions[14], revisions[29]];
  stage.settle();
  const atMiddle = await hashOf(middle);
  const newest = await hashOf(0);
  assert.equal(newest.hashRevision, last);
  assert.notEqual(newest.hash, atMiddle.hash);
  for (const host of stage.followers) {
    assert.deepEqual(await hashOf(middle, host), atMiddle);
    assert.deepEqual(await hashOf(0, host), newest);
  }
  stage.put('more', '1');
  assert.deepEqual(
    await hashOf(middle),
    atMiddle,
    'later writes do not change the hash of an earlier revision',
  );
  const compacted = revisions[9] ?? 0;
  // The pin delays sweeping on one member only; the hash must stay the same.
  const release = stage.memberOf(stage.leader).machine.store.pins.pin(1);
  await stage.settled(stage.store().run('kv.compact', { revision: compacted, physical: false }));
  stage.pass(1_000);
  stage.settle();
  const after = await hashOf(middle);
  assert.equal(after.compactRevision, compacted);
  assert.notEqual(after.hash, atMiddle.hash);
  for (const host of stage.followers) {
    assert.equal(stage.memberOf(host).machine.store.sweptRevision, compacted);
    assert.deepEqual(await hashOf(middle, host), after);
  }
  release();
  await assert.rejects(hashOf(compacted - 1), { code: 'compacted' });
  await assert.rejects(hashOf(last + 9), { code: 'future_revision' });
  assert.deepEqual(await hashOf(compacted), await hashOf(compacted, stage.followers[0]));
});

test('a manually activated alarm persists until it is deactivated', async () => {
  const stage = new Stage();
  const store = stage.store();
  const put = { key: 'a', value: '1', lease: '0', prevKv: false, ignoreValue: false };
  const request = { ...put, ignoreLease: false } as PutRequest;
  const alarm = {
    memberId: stage.memberOf(stage.leader).options.memberId,
    alarm: 'nospace',
  } as const;
  stage.pass(10_000);
  const raised = { ...alarm, byHand: true };
  assert.deepEqual((await stage.settled(store.run('maintenance.arm', alarm))).alarms, [raised]);
  stage.pass(10_000);
  assert.deepEqual((await stage.settled(store.run('maintenance.alarms', {}))).alarms, [raised]);
  await assert.rejects(stage.settled(store.run('kv.put', request)), { code: 'no_space' });
  await stage.settled(store.run('maintenance.defragment', {}));
  await stage.settled(store.run('maintenance.disarm', { memberId: undefined, alarm: undefined }));
  await stage.settled(store.run('kv.put', request));
});
