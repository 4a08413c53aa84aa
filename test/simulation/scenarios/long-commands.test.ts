import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import { MemberStore } from '../../../server/src/member/store.ts';
import type { RangeRequest } from '../../../server/src/store.ts';
import { ScriptedCluster } from '../cluster/scripted-cluster.ts';
import type { SimHost } from '../cluster/sim-host.ts';

const all = { key: 'k' as ByteString, rangeEnd: 'l' as ByteString };
const count: RangeRequest = {
  ...all,
  limit: 0,
  revision: 0,
  keysOnly: false,
  countOnly: true,
  sortOrder: 'none',
  sortTarget: 'key',
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
};

class Stage extends ScriptedCluster {
  readonly #settled = new Set<string>();

  store(host: SimHost): MemberStore {
    return new MemberStore(this.memberOf(host));
  }

  /** Stops the clock when the leader has applied a part of a command that deletes 50 keys. */
  async startDeleting(host: SimHost): Promise<void> {
    for (let at = 0; at < 50; at++) this.put(`k${at}`, 'v');
    this.follow('delete', this.store(host).run('kv.deleteRange', { ...all, prevKv: false }));
    const { applyLoop } = this.memberOf(this.leader);
    this.until(() => !applyLoop.isConsistent, 'the leader applies the command');
  }

  follow(name: string, promise: Promise<unknown>): void {
    const end = (): void => void this.#settled.add(name);
    promise.then(end, end);
  }

  /**
   * Advances the clock until the promise settles. Returns its value and all promises that had
   * settled before.
   */
  async next<Value>(promise: Promise<Value>): Promise<{ value: Value; earlier: string[] }> {
    let earlier: string[] | undefined;
    const end = (): void => {
      earlier = [...this.#settled];
    };
    promise.then(end, end);
    for (let steps = 0; earlier === undefined && steps < 200_000; steps++) {
      assert.ok(this.cluster.step());
      for (let tick = 0; tick < 5; tick++) await Promise.resolve();
    }
    return { value: await promise, earlier: earlier ?? [] };
  }
}

test('reads of other clients return the state before a deletion in progress', async () => {
  // With more members, the deletion ends before the leader has confirmed a read.
  const stage = new Stage(1);
  await stage.startDeleting(stage.leader);
  const store = stage.store(stage.leader);
  for (const serializable of [true, false]) {
    const read = store.run('kv.range', count, { serializable });
    const { value, earlier } = await stage.next(read);
    assert.deepEqual([value.count, earlier], [50, []], `serializable: ${serializable}`);
  }
});

test('a snapshot and a hash wait for the end of a deletion in progress', async () => {
  const stage = new Stage();
  await stage.startDeleting(stage.leader);
  const store = stage.store(stage.leader);
  const snapshot = await stage.next(store.snapshot({ serializable: true, minRevision: 0 }));
  assert.deepEqual(snapshot.earlier, ['delete']);
  assert.equal(snapshot.value.stamp.revision, stage.memberOf(stage.leader).machine.store.revision);
  snapshot.value.close();
});

test('a deletion through a follower ends when the leader has applied it, too', async () => {
  const stage = new Stage();
  const [follower] = stage.cluster.hosts.filter((host) => host !== stage.leader);
  assert.ok(follower !== undefined);
  await stage.startDeleting(follower);
  const { applyLoop } = stage.memberOf(stage.leader);
  const later = stage.store(follower).waitForRevision(52);
  await stage.next(later);
  assert.equal(applyLoop.isConsistent, true);
  const read = stage.store(stage.leader).run('kv.range', count, { serializable: false });
  assert.equal((await stage.next(read)).value.count, 0);
});
