import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  AmbiguousError,
  Client,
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
    'no member responded within 9 ms (127.0.0.1:2379: connection refused)',
  );
  assert.deepEqual(describeFailure(error, at), {
    message:
      'no member is responding at 127.0.0.1:2379: start one with "lockstep serve", or set --endpoints\n' +
      '  (127.0.0.1:2379: connection refused)',
    exitCode: 2,
  });
});

/** Returns the error of a call whose connection attempts end in this way. */
async function errorAfter(end) {
  const dial = (_url, handler) => {
    queueMicrotask(() => handler.closed({ ...end, inOrder: false }));
    return { send() {}, close() {} };
  };
  const client = new Client({ endpoints: 'a:1', dial, callTimeoutMs: 50 });
  const error = await client.get('key').catch((error) => error);
  await client.close();
  return error;
}

test('describeFailure repeats the sentence of a member that refused the connection, whatever its words', async () => {
  const error = await errorAfter({ reason: 'this port requires TLS', fault: 'refused' });
  assert.deepEqual(describeFailure(error, at), {
    message: 'a:1: this port requires TLS',
    exitCode: 2,
  });
});

test('describeFailure suspects the client certificate after a reset, and not after a sentence about one', async () => {
  const origin = { ...at, tls: () => ({ cert: 'PEM' }) };
  const reset = await errorAfter({ reason: 'cut off', fault: 'reset' });
  assert.match(describeFailure(reset, origin).message, /may not trust the client certificate/);
  const other = await errorAfter({ reason: 'the proxy logs "connection reset"' });
  assert.match(describeFailure(other, origin).message, /start one with "lockstep serve"/);
});

test('describeFailure does not suggest starting a member whose certificate was rejected', async () => {
  for (const fault of ['untrusted', 'misnamed']) {
    assert.deepEqual(describeFailure(await errorAfter({ reason: 'invalid', fault }), at), {
      message: 'cannot verify the certificate of 127.0.0.1:2379\n  (a:1: invalid)',
      exitCode: 2,
    });
  }
});

test('describeFailure returns exit code 2 for a timeout, 3 for an unknown outcome, and otherwise 1', () => {
  assert.equal(describeFailure(new DeadlineError('late'), at).exitCode, 2);
  const ambiguous = describeFailure(new AmbiguousError('lost'), at);
  assert.equal(ambiguous.exitCode, 3);
  assert.match(ambiguous.message, /if you were changing data, check it before you retry/);
  assert.deepEqual(describeFailure(new LockstepError('empty_key', 'no key'), at), {
    message:
      "no key\n  a key must not be empty; to select all keys, add --prefix, as in: lockstep get '' --prefix",
    exitCode: 1,
  });
  assert.deepEqual(describeFailure(new Error('other'), at), { message: 'other', exitCode: 1 });
});

test('describeFailure adds the next step for an error code', () => {
  for (const [code, next] of [
    ['request_too_large', /split the value across several keys/],
    ['lease_exists', /choose another --id/],
    ['future_revision', /run "lockstep status" to see the current revision/],
    ['no_space', /"lockstep status --cluster" to see whether a disk or the quota is full/],
    ['too_many_operations', /split it into smaller transactions/],
  ] as const) {
    const { message, exitCode } = describeFailure(new LockstepError(code, 'refused'), at);
    assert.match(message, next);
    assert.equal(exitCode, 1);
  }
  const { message } = describeFailure(new CompactedError('gone', 41), at);
  assert.match(message, /history up to revision 41 has been compacted: .*use a newer revision/);
  const missed = describeFailure(new WatchCompactedError(41, 41), at);
  assert.match(
    missed.message,
    /missed events\n.* 41 has been compacted: .*"lockstep get KEY --watch" to print the current values and then follow changes$/,
  );
});

test('describeFailure mentions LOCKSTEP_ENDPOINTS if the endpoints are from there', () => {
  const origin = { ...at, endpointsFrom: 'LOCKSTEP_ENDPOINTS' };
  const { message } = describeFailure(new UnavailableError('no response'), origin);
  assert.match(
    message,
    /no member is responding at 127\.0\.0\.1:2379 \(from LOCKSTEP_ENDPOINTS\): start/,
  );
});

test('describeFailure advises no new member on a host that init or join has set up', async () => {
  const origin = { ...at, endpointsFrom: '/etc/lockstep/reboot-agent.env' };
  const { message } = describeFailure(await errorAfter({ reason: 'connection refused' }), origin);
  assert.match(message, /reboot-agent\.env\): its host may be rebooting; if not, check/);
});
