import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RequestError } from '@lockstep/client/internal/protocol';
import { errorOf, rewriteMemberList } from './convert-responses.ts';

test('the error of a member keeps its code, message and details', () => {
  const error = new RequestError('compacted', 'too old', { compactRevision: 7 });
  const passed = errorOf(400, JSON.stringify({ error: error.toWire() }));
  assert.deepEqual(passed.toWire(), error.toWire());
});

test('an error of a proxy or a later version stays retryable if it was', () => {
  const later = (retryable: boolean) =>
    errorOf(409, JSON.stringify({ error: { code: 1, message: 'm', data: { retryable } } }));
  assert.deepEqual([later(true).code, later(false).code], ['timeout', 'internal']);
  assert.equal(later(false).message, 'm');
  assert.equal(errorOf(502, '<html>').code, 'timeout');
  assert.equal(errorOf(404, '').code, 'internal');
});

test('member lists have the health of members instead of client addresses, and other results are unchanged', () => {
  const member = {
    memberId: '1',
    name: 'a',
    peerAddress: 'p:1',
    clientAddress: 'c:1',
    isLearner: false,
  };
  const health = new Map([['1', { appliedIndex: 7 }]]);
  const hidden = { ...member, clientAddress: '', health: { appliedIndex: 7 } };
  const changed = rewriteMemberList('cluster.memberAdd', { member, members: [member] }, health);
  assert.deepEqual(changed, { member: hidden, members: [hidden] });
  assert.deepEqual(rewriteMemberList('cluster.members', { members: [] }, health), { members: [] });
  const result = { members: 'a field of another method' };
  assert.equal(rewriteMemberList('kv.put', result, health), result);
});

test('a denial keeps the permission that is missing', () => {
  const error = new RequestError('permission_denied', 'denied', { missing: 'the root role' });
  assert.equal(errorOf(403, JSON.stringify({ error: error.toWire() })).missing, 'the root role');
});
