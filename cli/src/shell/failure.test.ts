import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  AmbiguousError,
  CompactedError,
  DeadlineError,
  LockstepError,
  UnavailableError,
  WatchCompactedError,
} from '@lockstep/client';
import { describeFailure } from './failure.ts';

const at = { endpoints: ['127.0.0.1:2379'] };

test('describeFailure returns the endpoint, a next step and the cause if no member answers', () => {
  const error = new UnavailableError(
    'no member answers within 9 ms (127.0.0.1:2379: connection refused)',
  );
  assert.deepEqual(describeFailure(error, at), {
    message:
      'no member answers at 127.0.0.1:2379: start one with "lockstep serve", or set --endpoints\n' +
      '  (127.0.0.1:2379: connection refused)',
    exitCode: 2,
  });
});

test('describeFailure repeats the sentence of a member that refused the connection', () => {
  const refusal = 'a:1: it refused the connection: this port requires TLS (use https://)';
  const error = new UnavailableError(`no member answers within 9 ms (${refusal})`);
  assert.deepEqual(describeFailure(error, at), { message: refusal, exitCode: 2 });
});

test('describeFailure returns exit code 2 for a timeout, 3 for an unknown outcome, and otherwise 1', () => {
  assert.equal(describeFailure(new DeadlineError('late'), at).exitCode, 2);
  const ambiguous = describeFailure(new AmbiguousError('lost'), at);
  assert.equal(ambiguous.exitCode, 3);
  assert.match(ambiguous.message, /read the key before you retry/);
  assert.deepEqual(describeFailure(new LockstepError('empty_key', 'no key'), at), {
    message:
      "no key\n  a key must not be empty; to select all keys with get, del or watch, use: '' --prefix",
    exitCode: 1,
  });
  assert.deepEqual(describeFailure(new Error('other'), at), { message: 'other', exitCode: 1 });
});

test('describeFailure adds the next step for an error code', () => {
  for (const [code, next] of [
    ['request_too_large', /split the value over several keys/],
    ['lease_exists', /choose another --id/],
    ['future_revision', /"lockstep status" prints the current revision/],
    ['no_space', /free space: delete keys, then run "lockstep compact REVISION"/],
    ['too_many_operations', /split the transaction/],
  ] as const) {
    const { message, exitCode } = describeFailure(new LockstepError(code, 'refused'), at);
    assert.match(message, next);
    assert.equal(exitCode, 1);
  }
  const { message } = describeFailure(new CompactedError('gone', 41), at);
  assert.match(message, /history up to revision 41 is compacted: .*from a newer revision/);
  const missed = describeFailure(new WatchCompactedError(41, 41), at);
  assert.match(missed.message, /missed events\n.* 41 is compacted: .*"lockstep get KEY --watch"$/);
});

test('describeFailure mentions LOCKSTEP_ENDPOINTS if the endpoints are from there', () => {
  const origin = { ...at, endpointsFrom: 'LOCKSTEP_ENDPOINTS' };
  const { message } = describeFailure(new UnavailableError('no response'), origin);
  assert.match(
    message,
    /no member answers at 127\.0\.0\.1:2379 \(from LOCKSTEP_ENDPOINTS\): start/,
  );
});
