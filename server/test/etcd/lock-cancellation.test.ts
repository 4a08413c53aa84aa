import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import type { Call } from '../../src/api/etcd/grpc/method-handlers.ts';
import { electionHandlers } from '../../src/api/etcd/services/election.ts';
import { lockHandlers } from '../../src/api/etcd/services/lock.ts';
import { AuthRig } from '../support/auth-rig.ts';

const name = Buffer.from('job');
const all = { key: 'job/' as ByteString, rangeEnd: 'job0' as ByteString };

/** Enables auth. The user ada may write the keys of the lock, and has the leases 5 and 6. */
async function open() {
  const rig = new AuthRig().user('ada', ['readwrite', all.key, all.rangeEnd]).enforce();
  const { service } = rig;
  for (const id of ['5', '6']) await service.run('lease.grant', rig.as('root'), { id, ttl: 60 });
  /** Returns the context of a call by ada with a new token. */
  const call = (signal = new AbortController().signal): Call => ({
    caller: rig.as('ada'),
    signal,
    metadata: () => undefined,
  });
  const lock = (lease: string, by: Call) =>
    lockHandlers(service).lock({ name, lease } as never, by) as Promise<unknown>;
  const campaign = (lease: string, by: Call) =>
    electionHandlers(service).campaign(
      { name, lease, value: name } as never,
      by,
    ) as Promise<unknown>;
  const places = () => rig.store.status().keys;
  const free = ({ rangeEnd } = all) =>
    service.run('kv.deleteRange', rig.as('root'), { ...all, rangeEnd, prevKv: false });
  return { rig, call, takes: [lock, campaign], places, free };
}

test('a call that is canceled before the store responds acquires neither a lock nor leadership', async () => {
  const { rig, call, takes, places } = await open();
  for (const take of takes) {
    const gone = new AbortController();
    rig.store.hold();
    const taken = take('5', call(gone.signal));
    gone.abort();
    rig.store.release();
    await assert.rejects(taken, { message: 'context canceled' });
    assert.equal(places(), 0);
  }
});

test('the holder of a lock keeps it when a repeated request is canceled', async () => {
  const { call, takes, places, free } = await open();
  for (const take of takes) {
    await take('5', call());
    await assert.rejects(take('5', call(AbortSignal.abort())), { message: 'context canceled' });
    assert.equal(places(), 1);
    await free();
  }
});

test('a waiting call whose token expires still gets the lock or leaves the queue', async () => {
  const { rig, call, takes, places, free } = await open();
  for (const take of takes) {
    await take('5', call());
    const gone = new AbortController();
    const left = take('6', call(gone.signal));
    while (rig.store.watchers === 0) await Promise.resolve();
    rig.now += 400_000;
    gone.abort();
    await assert.rejects(left, { message: 'context canceled' });
    assert.equal(places(), 1);
    const second = take('6', call());
    while (rig.store.watchers === 0) await Promise.resolve();
    rig.now += 400_000;
    const late = call();
    await free({ ...all, rangeEnd: 'job/6' as ByteString });
    await second;
    rig.now += 400_000;
    await assert.rejects(take('6', late), { message: /invalid auth token/ });
    await free();
  }
});
