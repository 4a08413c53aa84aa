import assert from 'node:assert/strict';
import { errorTable, isErrorCode } from '@lockstep/client/internal/protocol';

/** Error codes for faults of the member, which no request may cause. */
const memberFaults = ['internal', 'corrupt'];

/** Checks that an error matches its entry in the error table, and is not a fault of the member. */
export function assertTableError(error: unknown, context: string): void {
  assert.ok(typeof error === 'object' && error !== null && 'data' in error, context);
  assert.ok('code' in error && 'message' in error, context);
  const { data } = error;
  assert.ok(typeof data === 'object' && data !== null && 'code' in data, context);
  assert.ok(isErrorCode(data.code), context);
  assert.ok(!memberFaults.includes(data.code), context);
  const { number, retryable, ambiguous } = errorTable[data.code];
  const actual = {
    number: error.code,
    retryable: 'retryable' in data && data.retryable,
    ambiguous: 'ambiguous' in data && data.ambiguous,
  };
  assert.deepEqual(actual, { number, retryable, ambiguous }, context);
  assert.ok(typeof error.message === 'string' && error.message.length > 0, context);
  // An error message must not repeat megabytes of the request.
  assert.ok(error.message.length < 5_000, `${error.message.length} characters of ${data.code}`);
}
