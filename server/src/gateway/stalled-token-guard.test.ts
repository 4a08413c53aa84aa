import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StalledTokenGuard } from './stalled-token-guard.ts';

const tokenAt = (index: number): string => `${'abcdefghijklmnop'}.${index}`;

test("a token that is newer than the cluster's log is checked once, and then refused immediately", async () => {
  const checked: string[] = [];
  let reached = 500;
  const tokens = new StalledTokenGuard(async (token) => {
    checked.push(token);
    return Number(token.split('.')[1]) > reached;
  });
  tokens.connected(500);
  assert.equal(tokens.check(tokenAt(500)), undefined);
  assert.equal(tokens.check(undefined), undefined);
  assert.equal(tokens.check('a.jwt.900'), undefined);
  // The cluster was restored, and its members do not tell the index.
  reached = 20;
  tokens.connected(0);
  await assert.rejects(async () => tokens.check(tokenAt(500)), { code: 'invalid_auth_token' });
  await assert.rejects(async () => tokens.check(tokenAt(500)), { code: 'invalid_auth_token' });
  assert.deepEqual(checked, [tokenAt(500)]);
  await tokens.check(tokenAt(19));
  assert.equal(tokens.check(tokenAt(18)), undefined, 'the log has passed the index');
});
