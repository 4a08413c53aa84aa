import assert from 'node:assert/strict';
import { test } from 'node:test';
import { anyone } from '../../src/service/caller.ts';
import { AuthRig } from '../support/auth-rig.ts';

const lease = { id: '7' };

/** @param owner undefined for a lease from before authentication was enabled. */
async function withLease(owner: string | undefined): Promise<AuthRig> {
  const rig = new AuthRig().user('ada', ['readwrite', 'a']).user('bob', ['readwrite', 'a']);
  if (owner !== undefined) rig.enforce();
  const caller = owner === undefined ? anyone : rig.as(owner);
  assert.equal(await rig.call(caller, 'lease.grant', { ...lease, ttl: 60 }), 'ok');
  return owner === undefined ? rig.enforce() : rig;
}

for (const [owner, key, revoker, outcome] of [
  ['ada', undefined, 'ada', 'ok'],
  ['ada', undefined, 'root', 'ok'],
  ['ada', undefined, 'bob', 'permission_denied'],
  ['root', undefined, 'bob', 'permission_denied'],
  [undefined, undefined, 'bob', 'ok'],
  ['ada', 'a', 'bob', 'ok'],
  ['ada', 'secret', 'ada', 'permission_denied'],
] as const) {
  test(`${revoker} revokes a lease of ${owner ?? 'nobody'} with ${key ? `the key ${key}` : 'no keys'}: ${outcome}`, async () => {
    const rig = await withLease(owner);
    if (key !== undefined)
      assert.equal(await rig.call(rig.as('root'), 'kv.put', { key, value: '', lease: '7' }), 'ok');
    assert.equal(await rig.call(rig.as(revoker), 'lease.revoke', lease), outcome);
    assert.equal(rig.store.status().leases, outcome === 'ok' ? 0 : 1);
  });
}

test("a user can still renew, read and use another user's empty lease", async () => {
  const rig = await withLease('root');
  const bob = rig.as('bob');
  assert.equal(await rig.call(bob, 'lease.keepAlive', lease), 'ok');
  assert.equal(await rig.call(bob, 'lease.timeToLive', { ...lease, keys: true }), 'ok');
  assert.equal(await rig.call(bob, 'kv.put', { key: 'a', value: '', lease: '7' }), 'ok');
  assert.equal(await rig.call(bob, 'lease.revoke', { id: '8' }), 'lease_not_found');
});

test('a member that has not applied the grant yet catches up before it decides', async () => {
  const rig = new AuthRig().user('ada').user('bob').enforce();
  rig.store.hold();
  const granted = rig.call(rig.as('ada'), 'lease.grant', { ...lease, ttl: 60 });
  const revoked = rig.call(rig.as('bob'), 'lease.revoke', lease);
  rig.store.release();
  assert.deepEqual([await granted, await revoked], ['ok', 'permission_denied']);
});

test('a revocation that is in the log is applied, as it was by the version that admitted it', async () => {
  const rig = await withLease('ada');
  const authInfo = { user: 'bob', authRevision: rig.store.auth().revision };
  await rig.store.run('lease.revoke', lease, { authInfo });
  assert.equal(rig.store.status().leases, 0);
});
