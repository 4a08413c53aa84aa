import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Message } from '../core/raft/message.ts';
import { BlockingWriteBudget } from './blocking-write-budget.ts';

const envelope = { from: '1', to: '2', term: 1 };
const heartbeat = (round: number): Message => ({
  type: 'heartbeat',
  commit: 0,
  round,
  ...envelope,
});

test('a write may block for 5 ms while no client reads, except at a leader with followers', () => {
  const writes = new BlockingWriteBudget();
  assert.deepEqual([writes.msMax(false), writes.msMax(true)], [5, 0.5]);
  writes.read();
  writes.tick();
  assert.equal(writes.msMax(false), 0.5);
  writes.tick();
  assert.equal(writes.msMax(false), 5);
});

test('reads at other members count too, and ordinary heartbeats do not', () => {
  const request: Message = { type: 'readIndexRequest', context: 1, ...envelope };
  const writes = new BlockingWriteBudget();
  const after = (message: Message) => {
    writes.tick();
    writes.tick();
    writes.received(message);
    return writes.msMax(false);
  };
  const messages = [heartbeat(0), heartbeat(1), heartbeat(1), request];
  assert.deepEqual(messages.map(after), [5, 0.5, 5, 0.5]);
});
