import assert from 'node:assert/strict';
import type { IncomingMessage } from 'node:http';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { ReceiveBudget } from '../../receive-budget.ts';
import { readBody } from './request-body.ts';

/** A request whose body the test writes. */
const request = () => Object.assign(new PassThrough(), { headers: {} });
const read = (from: PassThrough, unfinished: ReceiveBudget) =>
  readBody(from as unknown as IncomingMessage, 100, unfinished);

test('incomplete bodies count towards the limit of all connections until they end', async () => {
  const unfinished = new ReceiveBudget(10);
  const [whole, refused, aborted] = [request(), request(), request()];
  const bodies = [whole, refused, aborted].map((one) => read(one, unfinished));
  const outcomes = Promise.allSettled(bodies);
  whole.write('12345678');
  await new Promise(setImmediate);
  refused.end('123');
  await new Promise(setImmediate);
  whole.end('9');
  await bodies[0];
  assert.equal(unfinished.bytes, 0);
  aborted.write('12345');
  await new Promise(setImmediate);
  assert.equal(unfinished.bytes, 5);
  aborted.destroy();
  const [first, second, third] = await outcomes;
  assert.equal(first?.status === 'fulfilled' && `${first.value}`, '123456789');
  assert.equal(second?.status === 'rejected' && second.reason.code, 'too_many_requests');
  assert.equal(third?.status === 'rejected' && third.reason.code, 'invalid_request');
  assert.equal(unfinished.bytes, 0);
});
