import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  create,
  type DescMethod,
  type MessageInitShape,
  type MessageShape,
} from '@bufbuild/protobuf';
import { type ErrorCode, RequestError } from '@lockstep/client/internal/protocol';
import type { UpstreamUser } from '../service/caller.ts';
import { anyone } from '../service/caller.ts';
import { UpstreamAuthentication } from './authentication.ts';
import { withReauth } from './reauthenticate.ts';
import type { UpstreamCalls } from './upstream-types.ts';

/** An etcd whose users have their name as password. */
class Cluster implements UpstreamCalls {
  isEnabled = true;
  nowMs = 1_000_000;
  logins = 0;
  /** Returns the token of a login. */
  tokenOf = (name: string): string => `letters${this.logins}.${name.length}`;
  readonly #users = new Map<string, string>();

  gateway(): UpstreamAuthentication {
    return new UpstreamAuthentication({
      calls: this,
      isAuthEnabled: () => this.isEnabled,
      wallMs: () => this.nowMs,
    });
  }

  async call<Method extends DescMethod>(
    method: Method,
    request: MessageInitShape<Method['input']>,
    user: UpstreamUser | undefined,
  ) {
    const { name, password } = request as { name?: string; password?: string };
    const reply = method.name === 'Authenticate' ? this.#logIn(name, password) : {};
    if (method.name === 'UserGet') this.#checkName(name, this.#users.get(user?.token ?? ''));
    const message = create(method.output, reply as MessageInitShape<Method['output']>);
    return message as MessageShape<Method['output']>;
  }

  #logIn(name = '', password = ''): object {
    this.logins++;
    if (!this.isEnabled) throw new RequestError('auth_not_enabled');
    if (name !== password) throw new RequestError('auth_failed');
    const token = this.tokenOf(name);
    this.#users.set(token, name);
    return { token };
  }

  #checkName(name: string | undefined, user: string | undefined): void {
    if (user === undefined) throw new RequestError('invalid_auth_token');
    if (name !== user) throw new RequestError('permission_denied');
  }

  openWatch(): never {
    return assert.fail('a login needs no watch');
  }
}

const refused = (code: ErrorCode) => (error: unknown) =>
  error instanceof RequestError && error.code === code;

function jwt(username: string, exp: number): string {
  const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
  return `${part({ alg: 'RS256' })}.${part({ username, revision: 3, exp })}.c2ln`;
}

test('a login returns a token that any gateway forwards as the token of etcd', async () => {
  const cluster = new Cluster();
  const [first, second] = [cluster.gateway(), cluster.gateway()];
  const { name, token, expiresInMs } = await first.login('ada', 'ada');
  assert.deepEqual([name, expiresInMs], ['ada', 300_000]);
  const user = { name: 'ada', token: 'letters1.3' };
  const caller = await first.identify({ token });
  assert.deepEqual([caller.name, caller.upstreamUser], ['ada', user]);
  assert.equal(second.identifyByToken({ token }).upstreamUser?.token, user.token);

  const renewed = await second.loginOf(token);
  assert.equal(renewed.name, 'ada');
  assert.deepEqual(second.identifyByToken({ token: renewed.token }).upstreamUser, user);
  await assert.rejects(first.login('ada', 'wrong'), refused('auth_failed'));
});

test('a token cannot name another user', async () => {
  const cluster = new Cluster();
  const [first, second] = [cluster.gateway(), cluster.gateway()];
  const { token } = await first.login('ada', 'ada');
  const forged = token.replace(
    /^gateway\.\w+/,
    `gateway.${Buffer.from('root').toString('base64url')}`,
  );
  for (const gateway of [first, second]) {
    const { name, upstreamUser } = gateway.identifyByToken({ token: forged });
    assert.notEqual(name, 'root');
    assert.deepEqual(upstreamUser, { name, token: 'letters1.3', claimedName: 'root' });
    await assert.rejects(gateway.loginOf(forged), refused('invalid_auth_token'));
  }
});

test('a token of etcd is accepted, and a JWT names its user and expiry', async () => {
  const cluster = new Cluster();
  const gateway = cluster.gateway();
  await gateway.login('ada', 'ada');
  const plain = await gateway.loginOf('letters1.3');
  assert.deepEqual([plain.token, plain.expiresInMs], ['letters1.3', 300_000]);
  await assert.rejects(gateway.loginOf('letters9.3'), refused('invalid_auth_token'));

  const token = jwt('ada', 1_060);
  cluster.tokenOf = () => token;
  assert.deepEqual(await gateway.login('ada', 'ada'), { name: 'ada', token, expiresInMs: 60_000 });
  assert.deepEqual(gateway.identifyByToken({ token }).upstreamUser, { name: 'ada', token });
});

test('a simple token of Lockstep names its user and expiry, and stays as it is', async () => {
  const cluster = new Cluster();
  const claims = Buffer.from(JSON.stringify(['ada', 3, 1_030_000])).toString('base64url');
  const token = `${claims}.c2ln`;
  cluster.tokenOf = () => token;
  const gateway = cluster.gateway();
  assert.deepEqual(await gateway.login('ada', 'ada'), { name: 'ada', token, expiresInMs: 30_000 });
  assert.deepEqual(gateway.identifyByToken({ token }).upstreamUser, { name: 'ada', token });
});

test('text that no header can contain is no token', () => {
  const cluster = new Cluster();
  const gateway = cluster.gateway();
  for (const token of ['', 'a b', 'a\r\nb: c', 'ü', 'gateway.YQ.YQ.', 'x'.repeat(8_193)]) {
    assert.throws(() => gateway.identifyByToken({ token }), refused('invalid_auth_token'));
  }
  cluster.isEnabled = false;
  assert.equal(gateway.identifyByToken({ token: '' }), anyone);
});

test('requests with a password share a login until it is refused or unused for long', async () => {
  const cluster = new Cluster();
  const gateway = cluster.gateway();
  const request = async (password = 'ada') =>
    (await gateway.identify({ basic: { name: 'ada', password } })).upstreamUser;
  const [user] = await Promise.all([request(), request()]);
  for (let minutes = 0; minutes < 10; minutes += 2) {
    assert.equal((await request())?.token, user?.token);
    cluster.nowMs += 120_000;
  }
  assert.equal(cluster.logins, 1);
  assert.ok(user);
  gateway.forget(user);
  await request();
  assert.equal(cluster.logins, 2);
  cluster.nowMs += 150_000;
  await request();
  assert.equal(cluster.logins, 3);
  for (const logins of [4, 5]) {
    await assert.rejects(request('wrong'), refused('auth_failed'));
    assert.equal(cluster.logins, logins);
  }
  cluster.tokenOf = () => jwt('ada', cluster.nowMs / 1_000 + 60);
  gateway.forget((await request()) ?? user);
  await request();
  cluster.nowMs += 56_000;
  await request();
  assert.equal(cluster.logins, 7);
});

test('too many logins at the same time are refused', async () => {
  const gateway = new Cluster().gateway();
  const names = Array.from({ length: 65 }, (_, at) => `user${at}`);
  const outcomes = await Promise.allSettled(names.map((name) => gateway.login(name, name)));
  const [rejected, ...more] = outcomes.filter(({ status }) => status === 'rejected');
  assert.ok(rejected?.status === 'rejected' && refused('too_many_requests')(rejected.reason));
  assert.deepEqual(more, []);
  await gateway.login('ada', 'ada');
});

test('concurrent logins with the same password share one, and later ones do not', async () => {
  const cluster = new Cluster();
  const gateway = cluster.gateway();
  const logins = Array.from({ length: 200 }, () => gateway.login('ada', 'ada'));
  await assert.rejects(gateway.login('ada', 'wrong'), refused('auth_failed'));
  await Promise.all(logins);
  assert.equal(cluster.logins, 2);
  await gateway.login('ada', 'ada');
  assert.equal(cluster.logins, 3);
});

test('callers without a token are anonymous, also with a certificate', async () => {
  const cluster = new Cluster();
  const gateway = cluster.gateway();
  assert.equal(gateway.identify({ commonName: 'root' }), anyone);
  cluster.isEnabled = false;
  assert.equal(await gateway.identify({ basic: { name: 'ada', password: 'ada' } }), anyone);
  await assert.rejects(gateway.login('ada', 'ada'), refused('auth_not_enabled'));
  await assert.rejects(gateway.loginOf('letters1.3'), refused('auth_not_enabled'));
});

test('a ticket hides the token, and is valid for its purpose, gateway and time', async () => {
  const cluster = new Cluster();
  const gateway = cluster.gateway();
  const caller = await gateway.identify({ basic: { name: 'ada', password: 'ada' } });
  const { ticket, expiresInMs } = gateway.ticketOf(caller, 'watch a');
  assert.equal(expiresInMs, 300_000);
  assert.ok(!Buffer.from(ticket, 'base64url').includes('letters'));
  const invalid = refused('invalid_auth_token');
  const { name, token } = caller.upstreamUser ?? assert.fail('the password is right');
  assert.deepEqual(gateway.identifyByTicket(ticket, 'watch a').upstreamUser, { name, token });
  assert.throws(() => gateway.identifyByTicket(ticket, 'watch b'), invalid);
  assert.throws(() => gateway.identifyByTicket('x', 'watch a'), invalid);
  assert.throws(() => cluster.gateway().identifyByTicket(ticket, 'watch a'), invalid);
  assert.throws(() => gateway.ticketOf(anyone, 'watch a'), refused('user_name_empty'));
  cluster.nowMs += expiresInMs;
  assert.throws(() => gateway.identifyByTicket(ticket, 'watch a'), invalid);
  cluster.isEnabled = false;
  assert.equal(gateway.identifyByTicket(ticket, 'watch a'), anyone);
  assert.throws(() => gateway.ticketOf(caller, 'watch a'), refused('auth_not_enabled'));
});

test('a request with a password gets a new login when its token is refused, and no other user does', async () => {
  const cluster = new Cluster();
  const gateway = cluster.gateway();
  const basic = { name: 'ada', password: 'ada' };
  const { upstreamUser: ada } = await gateway.identify({ basic });
  const [valid, sent] = [new Set<string>(), [] as string[]];
  const send = (user = ada) =>
    withReauth(user, async (current) => {
      const { token } = current ?? assert.fail('there is a user');
      sent.push(token);
      if (valid.has(token)) return token;
      gateway.forget(current);
      throw new RequestError('invalid_auth_token');
    });
  valid.add('letters2.3');
  assert.equal(await send(), 'letters2.3');
  assert.deepEqual(sent, ['letters1.3', 'letters2.3']);
  assert.equal(await send(), 'letters2.3');
  assert.equal(cluster.logins, 2);

  // The login of a later request is outdated too.
  gateway.forget({ name: 'ada', token: 'letters2.3' });
  await gateway.identify({ basic });
  valid.clear();
  valid.add('letters4.3');
  assert.equal(await send(), 'letters4.3');

  valid.clear();
  await assert.rejects(send(), refused('invalid_auth_token'));
  const { logins } = cluster;
  await assert.rejects(send({ name: 'ada', token: 'stolen' }), refused('invalid_auth_token'));
  assert.equal(cluster.logins, logins);
});
