import assert from 'node:assert/strict';
import { test } from 'node:test';
import { methodNames, RequestError } from '@lockstep/client/internal/protocol';
import { AuditLog } from '../../src/service/audit/audit-log.ts';
import { isAudited } from '../../src/service/audit/audited-requests.ts';
import { anyone, type Caller } from '../../src/service/caller.ts';
import { SteppedClock } from '../support/stepped-clock.ts';

function openLog() {
  const clock = new SteppedClock();
  const [sentences, lines]: [string[], Record<string, unknown>[]] = [[], []];
  const audit = new AuditLog((_event, sentence, fields) => {
    sentences.push(sentence);
    lines.push(fields);
  }, clock);
  return { audit, clock, sentences, lines };
}

test('every method for users, roles or members is audited, unless it only reads', () => {
  const others = methodNames.filter((name) => /^(auth|cluster)\./.test(name) && !isAudited(name));
  assert.deepEqual(others.toSorted(), [
    ...['auth.login', 'auth.roleGet', 'auth.roleList', 'auth.status', 'auth.userGet'],
    ...['auth.userList', 'cluster.clients', 'cluster.members', 'cluster.readers'],
  ]);
});

test('a request that may have run is logged, and a rejected one is not', async () => {
  const { audit, lines } = openLog();
  for (const code of ['permission_denied', 'timeout'] as const) {
    const failed = Promise.reject(new RequestError(code));
    await assert.rejects(audit.request('auth.roleAdd', anyone, { role: code }, failed), { code });
  }
  const line = { action: 'auth.roleAdd', address: 'unknown', outcome: 'unknown', role: 'timeout' };
  assert.deepEqual(lines, [line]);
});

test('a name can neither end its line nor pass for another field', async () => {
  const { audit, sentences, lines } = openLog();
  const name = 'a" by user="root"\n\u001b[2K\u2028';
  const identity = { user: name, revision: 1, expiresAtMs: undefined };
  const caller: Caller = { ...anyone, identity, address: '10.0.0.9' };
  await audit.request('auth.roleAdd', caller, { role: name }, {});
  audit.loginFailed(name, '10.0.0.9');
  const shown = String.raw`"a\" by user=\"root\"\n\x1b[2K\u2028"`;
  assert.deepEqual(sentences, [
    `auth.roleAdd role=${shown} by user=${shown} from 10.0.0.9`,
    `failed login as ${shown} from 10.0.0.9`,
  ]);
  await audit.request('auth.roleAdd', anyone, { role: 'x'.repeat(1_000_000) }, {});
  assert.equal(lines.at(-1)?.role, `${'x'.repeat(300)}...`);
});

test('a name that a gateway has not verified is not logged as the user', async () => {
  const { audit, lines } = openLog();
  const upstreamUser = { name: 'a hash', token: 'secret', claimedName: 'root' };
  const identity = { user: 'a hash', revision: 0, expiresAtMs: undefined };
  await audit.request(
    'auth.disable',
    { ...anyone, identity, upstreamUser, address: '::1' },
    {},
    {},
  );
  assert.deepEqual(lines, [
    { action: 'auth.disable', claimedUser: 'root', address: '::1', outcome: 'ok' },
  ]);
});

test('repeated failed logins are added up, and do not hide another user or address', async () => {
  const { audit, clock, lines } = openLog();
  for (let count = 0; count < 600; count++) audit.loginFailed('root', '10.0.0.9');
  audit.loginFailed('ada', '10.0.0.9');
  audit.loginFailed(undefined, '10.0.0.8');
  assert.deepEqual(lines.splice(0), [
    { user: 'root', address: '10.0.0.9', count: 1 },
    { user: 'ada', address: '10.0.0.9', count: 1 },
    { address: '10.0.0.8', count: 1 },
  ]);
  await clock.advance(60_000);
  assert.deepEqual(lines.splice(0), [{ user: 'root', address: '10.0.0.9', count: 599 }]);
  audit.loginFailed('root', '10.0.0.9');
  assert.deepEqual(lines, [{ user: 'root', address: '10.0.0.9', count: 1 }]);
});

test('a flood from many addresses takes few lines, which count every failure by the shutdown', () => {
  const { audit, lines } = openLog();
  for (let at = 0; at < 10_000; at++) audit.loginFailed(undefined, `2001:db8::${at}`);
  audit.close();
  assert.deepEqual([lines.length, lines.at(-1)], [51, { count: 9_950 }]);
});
