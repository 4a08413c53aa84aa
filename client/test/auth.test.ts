import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import {
  Auth,
  Client,
  type ClientOptions,
  DeniedError,
  KeyHistory,
  Session,
  UnauthenticatedError,
} from '@lockstep/client';
import { type OpenApis, openApis } from '../../test/support/members/apis.ts';
import { openSecuredApis } from '../../test/support/members/secured-apis.ts';

/**
 * Creates root, and ada with all permissions under `a/`. Passwords are the same as the names.
 * Authentication remains disabled.
 */
function prepare({ store }: OpenApis): void {
  for (const name of ['root', 'ada']) {
    const passwordHash = `hash of ${name}`;
    store.changePermissions({ action: 'userAdd', name, passwordHash, noPassword: false });
  }
  store.changePermissions({ action: 'userGrantRole', name: 'root', role: 'root' });
  store.changePermissions({ action: 'roleAdd', role: 'as' });
  const permission = { kind: 'readwrite', key: 'a/' as never, rangeEnd: 'a0' as never } as const;
  store.changePermissions({ action: 'roleGrantPermission', role: 'as', permission });
  store.changePermissions({ action: 'userGrantRole', name: 'ada', role: 'as' });
}

function enforce({ store }: OpenApis): void {
  store.changePermissions({ action: 'authEnable', secret: 's' });
}

async function enforced(t: TestContext): Promise<OpenApis> {
  const open = await openApis(t);
  prepare(open);
  enforce(open);
  return open;
}

function clientOf(t: TestContext, open: OpenApis, options: ClientOptions = {}): Client {
  const client = new Client({ endpoints: open.apis.address, learnEndpoints: false, ...options });
  t.after(() => client.close({ drainMs: 0 }));
  return client;
}

const ada = { name: 'ada', password: 'ada' };

test('the history of keys names their author, and needs the permission to read them', async (t) => {
  const open = await enforced(t);
  open.store.time = new Date();
  const client = clientOf(t, open, { auth: ada });
  await client.put('a/color', 'blue');
  const history = new KeyHistory(client);
  assert.equal((await history.changes({ prefix: 'a/' })).events[0]?.kv.author, 'ada');
  await assert.rejects(history.changes({ prefix: '' }), DeniedError);
  await assert.rejects(history.at('b', 1).next(), DeniedError);
});

describe('a client with a name and a password', () => {
  test('authenticates each connection before its first call', async (t) => {
    const open = await enforced(t);
    const client = clientOf(t, open, { auth: ada });
    await client.put('a/1', 'x');
    await assert.rejects(client.put('b/1', 'x'), DeniedError);
    await using session = await Session.open(client, { ttl: 10 });
    await client.put('a/2', 'x', { lease: session.leaseId });
    assert.equal(open.credentials.checks, 1);
  });

  test('remains authenticated when authentication is enabled later', async (t) => {
    const open = await openApis(t);
    prepare(open);
    const client = clientOf(t, open, { auth: ada });
    await client.put('a/1', 'x');
    enforce(open);
    await client.put('a/1', 'y');
    assert.equal((await client.get('a/1'))?.value, 'y');
  });

  test('logs in again when its token is invalid, and fails when its password was changed', async (t) => {
    const open = await enforced(t);
    const client = clientOf(t, open, { auth: ada });
    await client.put('a/1', 'x');
    const change = (passwordHash: string) =>
      open.store.changePermissions({ action: 'userChangePassword', name: 'ada', passwordHash });
    change('hash of ada');
    await client.put('a/1', 'y');
    change('hash of another');
    await assert.rejects(client.put('a/1', 'z'), { code: 'auth_failed' });
    assert.equal(
      (await clientOf(t, open, { auth: { name: 'root', password: 'root' } }).get('a/1'))?.value,
      'y',
    );
  });

  test('rejects calls immediately when the password is wrong', async (t) => {
    const open = await enforced(t);
    const client = clientOf(t, open, { auth: { name: 'ada', password: 'no' } });
    const error = await client.get('a/1').catch((reason: unknown) => reason);
    assert.ok(error instanceof UnauthenticatedError);
    assert.equal(error.code, 'auth_failed');
    assert.match(error.message, /invalid user ID or password/);
  });

  test('gets a DeniedError from its watch when the permission is revoked', async (t) => {
    const open = await enforced(t);
    const client = clientOf(t, open, { auth: ada });
    const watch = client.watch({ prefix: 'a/' });
    await watch.ready();
    await client.put('a/1', 'x');
    const seen: string[] = [];
    await assert.rejects(async () => {
      for await (const event of watch) {
        seen.push(event.key);
        open.store.changePermissions({ action: 'userRevokeRole', name: 'ada', role: 'as' });
      }
    }, DeniedError);
    assert.deepEqual(seen, ['a/1']);
  });
});

test('a client with a token has the permissions of its user, and fails when the token is invalid', async (t) => {
  const open = await enforced(t);
  const body = JSON.stringify(ada);
  const login = await fetch(`${open.url}/v1/auth.login`, { method: 'POST', body });
  const { token } = (await login.json()) as { token: string };
  const client = clientOf(t, open, { auth: { token } });
  await client.put('a/1', 'x');
  open.store.changePermissions({ action: 'userDelete', name: 'ada' });
  await assert.rejects(client.get('a/1'), { code: 'invalid_auth_token' });
});

test('a client without credentials is rejected, and the constructor rejects malformed credentials', async (t) => {
  const open = await enforced(t);
  await assert.rejects(clientOf(t, open).get('a/1'), UnauthenticatedError);
  for (const auth of [{}, { name: 'ada' }, { token: 't', name: 'ada' }, { password: 'p' }]) {
    assert.throws(() => new Client({ auth: auth as never }), /\{ name, password \} or \{ token \}/);
  }
});

test('Auth manages users, roles and permissions', async (t) => {
  const open = await openApis(t);
  const auth = new Auth(clientOf(t, open, { auth: { name: 'root', password: 'r' } }));
  await auth.addUser('root', 'r');
  await auth.grantRole('root', 'root');
  await auth.addUser('cert', undefined);
  await auth.addRole('ops');
  await auth.grantPermission('ops', 'read', { prefix: 'config/' });
  await auth.grantPermission('ops', 'write', 'x');
  await auth.grantRole('cert', 'ops');
  await auth.enable();
  assert.deepEqual(await auth.users(), ['cert', 'root']);
  assert.deepEqual(await auth.roles(), ['ops']);
  assert.deepEqual(await auth.rolesOf('cert'), ['ops']);
  assert.deepEqual(await auth.permissionsOf('ops'), [
    { permission: 'read', key: 'config/', rangeEnd: 'config0' },
    { permission: 'write', key: 'x', rangeEnd: undefined },
  ]);
  await auth.revokePermission('ops', { prefix: 'config/' });
  await auth.revokeRole('cert', 'ops');
  await auth.deleteRole('ops');
  await auth.deleteUser('cert');
  await assert.rejects(auth.deleteUser('root'), { code: 'invalid_auth_management' });
  await auth.changePassword('root', 's');
  await assert.rejects(auth.users(), { code: 'auth_failed' });
  assert.ok((await auth.status()).enabled);
});

test('a client with a password does not use the identity of its certificate', async (t) => {
  const open = await openSecuredApis(t);
  const { store, authority, certificate } = open;
  const { cert, key } = certificate;
  const tls = { ca: authority.ca, cert, key };
  store.changePermissions({
    action: 'userAdd',
    name: 'client',
    passwordHash: '',
    noPassword: true,
  });
  store.changePermissions({ action: 'userGrantRole', name: 'client', role: 'root' });
  await clientOf(t, open, { tls }).put('a', 'by certificate');
  const wrong = clientOf(t, open, { tls, auth: { name: 'root', password: 'no' } });
  await assert.rejects(wrong.put('a', 'by nobody'), { code: 'auth_failed' });
  // The same applies when authentication is enabled after the connection was opened.
  store.changePermissions({ action: 'authDisable' });
  const early = clientOf(t, open, { tls, auth: { name: 'root', password: 'no' } });
  assert.equal((await early.get('a'))?.value, 'by certificate');
  store.changePermissions({ action: 'authEnable', secret: 's' });
  await assert.rejects(early.put('a', 'by nobody'), { code: 'auth_failed' });
});
