import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '../base/clock.ts';
import { type ClientAuth, Login } from './login.ts';

class Rig {
  now = 0;
  readonly sent: unknown[] = [];
  #timers: { at: number; run: () => void }[] = [];
  readonly login: Login;

  constructor(auth: ClientAuth | (() => Promise<ClientAuth>)) {
    const clock: Clock = {
      now: () => this.now,
      wall: () => this.now,
      random: () => 0,
      after: (ms, run) => {
        const timer = { at: this.now + ms, run };
        this.#timers.push(timer);
        return () => {
          this.#timers = this.#timers.filter((other) => other !== timer);
        };
      },
    };
    this.login = new Login(auth, clock, (frame) => this.sent.push(JSON.parse(frame).params));
  }

  pass(ms: number): void {
    this.now += ms;
    const due = this.#timers.filter(({ at }) => at <= this.now);
    this.#timers = this.#timers.filter(({ at }) => at > this.now);
    for (const { run } of due) run();
  }

  take(): unknown[] {
    return this.sent.splice(0);
  }
}

const ada = { name: 'ada', password: 'a' };
const refused = (code: string, retryable = false) => ({
  code: 1,
  message: code,
  data: { code, retryable },
});

test('a new connection logs in with the last token while it is valid', () => {
  const rig = new Rig(ada);
  rig.login.up();
  rig.login.reply({ token: 't', expiresInMs: 60_000 }, undefined);
  rig.login.down();
  rig.login.up();
  assert.deepEqual(rig.take(), [ada, { token: 't' }]);
  rig.login.reply(undefined, refused('invalid_auth_token'));
  assert.deepEqual(rig.take(), [ada], 'uses the password if the token is rejected');
  rig.login.reply({ token: 'u', expiresInMs: 60_000 }, undefined);
  rig.login.down();
  rig.pass(56_000);
  rig.login.up();
  assert.deepEqual(rig.take(), [ada], 'uses the password if the token expires soon');
});

test('a token is renewed before it expires, unless the connection is lost', () => {
  const rig = new Rig(ada);
  rig.login.up();
  rig.login.reply({ token: 't', expiresInMs: 100_000 }, undefined);
  rig.take();
  rig.pass(79_000);
  assert.deepEqual(rig.take(), []);
  rig.pass(1_000);
  assert.deepEqual(rig.take(), [ada]);
  rig.login.reply({ token: 'u', expiresInMs: 100_000 }, undefined);
  rig.login.down();
  rig.pass(200_000);
  assert.deepEqual(rig.take(), []);
});

test('a login is retried if the member is busy; a rejected login is retried only for a later call', () => {
  const rig = new Rig(ada);
  rig.login.up();
  rig.login.reply(undefined, refused('too_many_requests', true));
  rig.take();
  rig.pass(500);
  assert.deepEqual(rig.take(), [ada]);
  const wrong = refused('auth_failed');
  rig.login.reply(undefined, wrong);
  rig.pass(4_000);
  assert.equal(
    rig.login.translate(refused('user_name_empty')),
    wrong,
    'calls fail with the error of the login',
  );
  const other = refused('no_leader');
  assert.equal(rig.login.translate(other), other);
  rig.pass(60_000);
  assert.deepEqual(rig.take(), []);
  assert.deepEqual(
    rig.login.translate(refused('user_name_empty')),
    refused('user_name_empty', true),
  );
  assert.deepEqual(rig.take(), [ada], 'logs in again, because the user may exist by now');
});

test('unauthenticated calls are retryable and trigger a single new login', () => {
  const rig = new Rig(ada);
  rig.login.up();
  rig.login.reply(undefined, refused('auth_not_enabled'));
  rig.take();
  for (const code of ['user_name_empty', 'user_name_empty', 'invalid_auth_token']) {
    assert.deepEqual(rig.login.translate(refused(code)), refused(code, true));
  }
  assert.deepEqual(rig.take(), [ada]);
});

test('a function returns the credentials of each login; its error is that of the calls', async () => {
  let auth = async (): Promise<ClientAuth> => ada;
  const rig = new Rig(() => auth());
  await rig.login.load();
  rig.login.up();
  rig.login.reply({ token: 't', expiresInMs: 100_000 }, undefined);
  auth = async () => Promise.reject(new Error('no such file'));
  rig.take();
  rig.pass(80_000);
  await rig.login.load().catch(() => {});
  const { message } = rig.login.translate(refused('invalid_auth_token')) as Error;
  assert.equal(message, 'no such file');
  auth = async () => ({ token: 'u' });
  rig.pass(500);
  await rig.login.load().catch(() => {});
  assert.deepEqual(rig.take(), [{ token: 'u' }]);
  rig.login.reply({ token: 'u', expiresInMs: 100_000 }, undefined);
  rig.login.down();
  auth = async () => ({ token: 'v' });
  await rig.login.load();
  rig.login.up();
  assert.deepEqual(rig.take(), [{ token: 'v' }], 'does not use the old token');
});

test('after a rejected login, new credentials from a callback are used immediately', async () => {
  let password = 'old';
  const rig = new Rig(async () => ({ name: 'ada', password }));
  await rig.login.load();
  rig.login.up();
  rig.login.reply(undefined, refused('auth_failed'));
  const later = async (): Promise<unknown[]> => {
    rig.pass(1_000);
    await new Promise((resolve) => setImmediate(resolve));
    return rig.take();
  };
  assert.deepEqual(rig.take(), [{ name: 'ada', password: 'old' }]);
  assert.deepEqual(await later(), []);
  password = 'new';
  assert.deepEqual(await later(), [{ name: 'ada', password: 'new' }]);
  rig.login.reply({ token: 't', expiresInMs: 60_000 }, undefined);
  assert.deepEqual(await later(), []);
});
