import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import type { ServerResponse } from 'node:http';
import test from 'node:test';
import { anyone } from '../../../service/caller.ts';
import { SendBudget } from '../../send-budget.ts';
import { HttpCall } from './http-call.ts';

test('when the response budget is exhausted, large reads are refused, but completed writes are answered', async () => {
  const unread = new SendBudget(100_000);
  const response = Object.assign(new EventEmitter(), { destroyed: false });
  const call = new HttpCall(anyone, response as unknown as ServerResponse, unread);
  assert.equal(call.reserveAnswer(50_000, false), undefined);
  assert.equal(call.reserveAnswer(50_000, false), undefined);
  assert.throws(() => call.reserveAnswer(70_000, false), { code: 'too_many_requests' });
  assert.equal(call.reserveAnswer(1_000, false), undefined);
  const write = call.reserveAnswer(70_000, true);
  assert.equal(unread.bytes, 101_000);
  response.emit('close');
  await write;
  assert.equal(unread.bytes, 70_000);
  response.emit('close');
  assert.equal(unread.bytes, 0);
});
