import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { UnaryMethodName } from '@lockstep/client/protocol';
import { FakeCredentials } from '../../../test/support/members/fake-credentials.ts';
import { TestStore } from '../../../test/support/members/test-store.ts';
import { JsonApi } from '../../src/api/json/json-api.ts';
import { anyone, type Caller } from '../../src/service/caller.ts';
import { MemberService } from '../../src/service/member-service.ts';

const minute = 60_000;

class Rig {
  readonly store = new TestStore();
  readonly credentials = new FakeCredentials();
  now = 1_000_000;
  readonly service = new MemberService({
    store: this.store,
    version: '0',
    credentials: this.credentials,
    wallMs: () => this.now,
  });
  readonly api = new JsonApi(this.service);

  /** Enables auth with the users root (password `r`) and ada (password `a`). */
  async begin(): Promise<this> {
    const { api } = this;
    const context = { caller: anyone };
    await api.call('auth.userAdd', { name: 'root', password: 'r' }, context);
    await api.call('auth.userGrantRole', { name: 'root', role: 'root' }, context);
    await api.call('auth.userAdd', { name: 'ada', password: 'a' }, context);
    await api.call('auth.userAdd', { name: 'cert', noPassword: true }, context);
    await api.call('auth.enable', {}, context);
    return this;
  }

  async login(name: string, password: string) {
    return this.api.call('auth.login', { name, password }, { caller: anyone });
  }

  async root(): Promise<{ caller: Caller }> {
    const { token } = await this.login('root', 'r');
    return { caller: await this.service.authentication.identify({ token }) };
  }

  async isGood(caller: Caller): Promise<boolean> {
    try {
      await this.api.call('lease.list', {}, { caller });
      return true;
    } catch (error) {
      assert.equal((error as { code: string }).code, 'invalid_auth_token');
      return false;
    }
  }
}

test('a member that must enable authentication refuses all requests before', async () => {
  const store = new TestStore();
  const options = { store, version: '0', credentials: new FakeCredentials() };
  const service = new MemberService({ ...options, needsAuth: true });
  const api = new JsonApi(service);
  const list = async (caller: Caller) => api.call('lease.list', {}, { caller });
  const enable = async () => api.call('auth.enable', {}, { caller: anyone });
  await assert.rejects(list(anyone), { code: 'no_leader' });
  await assert.rejects(enable(), { code: 'no_leader' });
  const root = { name: 'root', password: 'r' };
  await assert.rejects(async () => api.call('auth.login', root, { caller: anyone }), {
    code: 'no_leader',
  });
  await assert.rejects(service.confirmLeadership(), { code: 'no_leader' });
  assert.equal(await service.enableAuthIfNew('r'), true);
  await service.confirmLeadership();
  await assert.rejects(list(anyone), { code: 'user_name_empty' });
  const { token } = await api.call(
    'auth.login',
    { name: 'root', password: 'r' },
    { caller: anyone },
  );
  await list(await service.authentication.identify({ token }));
  assert.equal(await service.enableAuthIfNew('another'), true);
});

const failed = { code: 'auth_failed' };
const badToken = { code: 'invalid_auth_token' };

describe('[W-104] a login', () => {
  test('returns a token that identifies the user until it expires', async () => {
    const rig = await new Rig().begin();
    const { name, token, expiresInMs } = await rig.login('ada', 'a');
    assert.deepEqual([name, expiresInMs], ['ada', 5 * minute]);
    const caller = await rig.service.authentication.identify({ token });
    assert.equal(caller.name, 'ada');
    rig.now += minute;
    const again = await rig.api.call('auth.login', { token }, { caller: anyone });
    assert.deepEqual([again.name, again.token, again.expiresInMs], ['ada', token, 4 * minute]);
    rig.now += 4 * minute - 1;
    assert.ok(await rig.isGood(caller));
    rig.now += 1;
    assert.ok(!(await rig.isGood(caller)), 'an open connection does not extend the token');
    assert.throws(() => rig.service.authentication.identify({ token }), badToken);
  });

  test('of a copy of the store is invalid at the original once the passwords differ', async () => {
    const [original, copy] = [await new Rig().begin(), await new Rig().begin()];
    const at = async (password: string) =>
      original.service.authentication.identify({
        token: (await copy.login('ada', password)).token,
      });
    assert.equal((await at('a')).name, 'ada');
    await copy.api.call(
      'auth.userChangePassword',
      { name: 'ada', password: 'b' },
      await copy.root(),
    );
    await assert.rejects(at('b'), badToken);
  });

  test('gets the same error for a wrong password, an unknown user and a user without a password', async () => {
    const rig = await new Rig().begin();
    for (const [name, password] of [
      ['ada', 'b'],
      ['nobody', 'a'],
      ['cert', ''],
      ['', ''],
    ] as const) {
      const before = rig.credentials.checks;
      await assert.rejects(rig.login(name, password), failed);
      assert.equal(rig.credentials.checks, before + 1, `${name} takes as long as the other logins`);
    }
  });

  test('needs a name and a password, or a token', async () => {
    const rig = await new Rig().begin();
    for (const params of [{}, { name: 'ada' }, { password: 'a' }, { name: 'ada', token: 't' }]) {
      await assert.rejects(async () => rig.api.call('auth.login', params, { caller: anyone }), {
        code: 'invalid_params',
        message: /name and password, or token alone/,
      });
    }
  });

  test('is refused while auth is disabled', async () => {
    const rig = new Rig();
    await assert.rejects(rig.login('ada', 'a'), { code: 'auth_not_enabled' });
    assert.equal(rig.service.authentication.identify({ token: 'whatever' }), anyone);
  });

  test('with a cached password needs no bcrypt check, and neither does a request with that password', async () => {
    const rig = await new Rig().begin();
    await rig.login('ada', 'a');
    assert.equal(rig.credentials.checks, 1);
    await rig.login('ada', 'a');
    const basic = { name: 'ada', password: 'a' };
    assert.equal((await rig.service.authentication.identify({ basic })).name, 'ada');
    assert.equal(rig.credentials.checks, 1);
    await assert.rejects(rig.login('ada', 'b'), failed);
    await rig.api.call('auth.userChangePassword', { name: 'ada', password: 'b' }, await rig.root());
    await assert.rejects(rig.login('ada', 'a'), failed);
    await rig.login('ada', 'b');
  });

  test('succeeds after one other check while many passwords of another user are guessed', async () => {
    const rig = await new Rig().begin();
    rig.credentials.hold();
    const codes: string[] = [];
    const guess = (at: number) =>
      rig.login('root', `guess ${at}`).catch((error) => codes.push(error.code));
    const guesses = Array.from({ length: 80 }, (_, at) => guess(at));
    const login = rig.login('ada', 'a');
    for (let at = 80; at < 100; at++) guesses.push(guess(at));
    await new Promise(setImmediate);
    assert.deepEqual([...new Set(codes)], ['too_many_requests']);
    rig.credentials.release();
    await Promise.all([login, ...guesses]);
    assert.equal(rig.credentials.compared.indexOf('a'), 2);
    assert.equal(codes.filter((code) => code === 'auth_failed').length, 64);
  });

  test('shares its check with any number of pending logins that have the same password', async () => {
    const rig = await new Rig().begin();
    rig.credentials.hold();
    const logins = Array.from({ length: 400 }, () => rig.login('ada', 'a'));
    const wrong = assert.rejects(rig.login('ada', 'b'), failed);
    await new Promise(setImmediate);
    rig.credentials.release();
    await Promise.all([...logins, wrong]);
    assert.equal(rig.credentials.checks, 2);
  });

  test('with a wrong password that was checked before needs no bcrypt check', async () => {
    const rig = await new Rig().begin();
    await assert.rejects(rig.login('ada', 'old'), failed);
    await Promise.all([1, 2].map(() => assert.rejects(rig.login('ada', 'old'), failed)));
    assert.equal(rig.credentials.checks, 1);
  });
});

describe('[W-105] a token', () => {
  const changes = {
    'is invalid after its user is deleted': ['auth.userDelete', { name: 'ada' }],
    'is invalid after the password of its user changes': [
      'auth.userChangePassword',
      { name: 'ada', password: 'a' },
    ],
  } as const;
  for (const [claim, [method, params]] of Object.entries(changes)) {
    test(claim, async () => {
      const rig = await new Rig().begin();
      const { token } = await rig.login('ada', 'a');
      const caller = await rig.service.authentication.identify({ token });
      await rig.api.call(method, params as never, await rig.root());
      assert.throws(() => rig.service.authentication.identify({ token }), badToken);
      assert.ok(!(await rig.isGood(caller)));
    });
  }

  test('is invalid for a new user of the same name', async () => {
    const rig = await new Rig().begin();
    const { token } = await rig.login('ada', 'a');
    const root = await rig.root();
    await rig.api.call('auth.userDelete', { name: 'ada' }, root);
    await rig.api.call('auth.userAdd', { name: 'ada', password: 'a' }, root);
    assert.throws(() => rig.service.authentication.identify({ token }), badToken);
  });

  test('is invalid after auth is disabled', async () => {
    const rig = await new Rig().begin();
    const { token } = await rig.login('ada', 'a');
    await rig.api.call('auth.disable', {}, await rig.root());
    await rig.api.call('auth.enable', {}, { caller: anyone });
    assert.throws(() => rig.service.authentication.identify({ token }), badToken);
  });

  test('is invalid if the password changed during the login', async () => {
    const rig = await new Rig().begin();
    const root = await rig.root();
    rig.credentials.hold();
    const login = rig.login('ada', 'a');
    await rig.api.call('auth.userChangePassword', { name: 'ada', password: 'b' }, root);
    rig.credentials.release();
    const { token } = await login;
    assert.throws(() => rig.service.authentication.identify({ token }), badToken);
  });

  test('remains valid when permissions change', async () => {
    const rig = await new Rig().begin();
    const { token } = await rig.login('ada', 'a');
    await rig.api.call('auth.roleAdd', { role: 'ops' }, await rig.root());
    assert.equal((await rig.service.authentication.identify({ token })).name, 'ada');
  });
});

test('user names, role names and passwords over their limits are refused with the limit', async () => {
  const rig = new Rig();
  const refuses = async (method: UnaryMethodName, params: object, error: object) =>
    assert.rejects(async () => rig.api.call(method, params as never, { caller: anyone }), error);
  await refuses('auth.userAdd', { name: '', password: 'p' }, { code: 'user_name_empty' });
  await refuses('auth.roleAdd', { role: '' }, { code: 'role_name_empty' });
  await refuses('auth.userAdd', { name: 'ada' }, { code: 'invalid_params', message: /noPassword/ });
  const long = 'ä'.repeat(37);
  await refuses(
    'auth.userAdd',
    { name: 'ada', password: long },
    { code: 'invalid_params', message: /74 bytes long, but bcrypt uses only the first 72/ },
  );
  const name = 'n'.repeat(1025);
  const tooLong = { code: 'invalid_params', message: /1024 characters/ };
  await refuses('auth.userAdd', { name, noPassword: true }, tooLong);
  await refuses('auth.roleAdd', { role: name }, tooLong);
});

test('a name longer than any valid name is refused as unknown', async () => {
  const rig = await new Rig().begin();
  const root = await rig.root();
  const name = 'n'.repeat(70_000);
  const permission = { role: name, key: 'a', permission: 'read' };
  const cases: [UnaryMethodName, object, string][] = [
    ['auth.userDelete', { name }, 'user_not_found'],
    ['auth.userChangePassword', { name, password: 'p' }, 'user_not_found'],
    ['auth.userGrantRole', { name, role: 'root' }, 'user_not_found'],
    ['auth.userGrantRole', { name: 'ada', role: name }, 'role_not_found'],
    ['auth.userRevokeRole', { name: 'ada', role: name }, 'role_not_granted'],
    ['auth.roleDelete', { role: name }, 'role_not_found'],
    ['auth.roleGrantPermission', permission, 'role_not_found'],
    ['auth.roleRevokePermission', { role: name, key: 'a' }, 'role_not_found'],
  ];
  for (const [method, params, code] of cases) {
    await assert.rejects(async () => rig.api.call(method, params as never, root), { code });
  }
});
