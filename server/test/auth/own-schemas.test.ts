/** Tests the implied permission to read a schema on each API, and at each cluster version. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from '@lockstep/client';
import { openApis } from '../../../test/support/members/apis.ts';
import { enforcePermissions } from '../../../test/support/members/secured-apis.ts';
import { TestStore } from '../../../test/support/members/test-store.ts';
import { thisBuild } from '../../src/core/cluster/cluster-version.ts';
import { folderRange } from '../../src/core/schema-keys.ts';
import { AccessControl } from '../../src/service/caller-permissions.ts';

const own = '.lockstep-schema/app/';
const other = '.lockstep-schema/billing/';

/** Enables auth, with a user who may read and write `app/`. */
function addAda(store: TestStore): void {
  for (const change of [
    { action: 'userAdd', name: 'ada', passwordHash: 'hash of ada', noPassword: false },
    { action: 'roleAdd', role: 'app' },
    { action: 'userGrantRole', name: 'ada', role: 'app' },
    {
      action: 'roleGrantPermission',
      role: 'app',
      permission: { kind: 'readwrite', ...folderRange('app/') },
    },
  ])
    store.changePermissions(change);
  enforcePermissions(store);
}

test("[W-69] a folder's user can read its schema over HTTP, in both APIs", async (t) => {
  const { store, url } = await openApis(t);
  addAda(store);
  const post = (path: string, body: object, authorization = '') =>
    fetch(url + path, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...(authorization && { authorization }) },
      body: JSON.stringify(body),
    });
  const login = await post('/v3/auth/authenticate', { name: 'ada', password: 'ada' });
  const { token } = await login.json();
  for (const [key, status] of [
    [own, 200],
    [other, 403],
  ]) {
    assert.equal((await post('/v1/kv.range', { key }, `Basic ${btoa('ada:ada')}`)).status, status);
    assert.equal((await post('/v3/kv/range', { key: btoa(key) }, token)).status, status);
  }
});

test('[W-69] a watch of a schema ends when its user loses the folder', async (t) => {
  const { store, apis } = await openApis(t);
  addAda(store);
  const auth = { name: 'ada', password: 'ada' };
  const client = new Client({ endpoints: apis.address, learnEndpoints: false, auth });
  t.after(() => client.close({ drainMs: 0 }));
  const watch = client.watch({ key: own });
  await watch.ready();
  store.changePermissions({
    action: 'roleRevokePermission',
    role: 'app',
    range: folderRange('app/'),
  });
  await assert.rejects(Array.fromAsync(watch), { code: 'permission_denied' });
});

test('[W-69] the permission comes with cluster version 8', () => {
  const mayRead = (highest: number) => {
    const store = new TestStore({ ...thisBuild, versions: { lowest: 1, highest } });
    addAda(store);
    const caller = { name: 'ada', identity: { user: 'ada' } };
    const { permits } = new AccessControl(store, Date.now).withCurrentPermissions(caller);
    return permits({ action: 'read', range: { key: own, rangeEnd: '' } });
  };
  assert.deepEqual([7, 8].map(mayRead), [false, true]);
});
