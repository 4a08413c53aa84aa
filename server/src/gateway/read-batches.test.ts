import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RequestError } from '@lockstep/client/internal/protocol';
import { emptyBytes, noLease } from '../core/model.ts';
import type { RangeReply, RangeRequest, TxnOperationReply } from '../store.ts';
import { ReadBatches, type ReadBatchesOptions } from './read-batches.ts';

type Key = RangeRequest['key'];
const stamp = { revision: 9, term: 2 };

function read(key: string): RangeRequest {
  return {
    key: key as Key,
    rangeEnd: emptyBytes,
    limit: 0,
    revision: 0,
    keysOnly: false,
    countOnly: false,
    sortOrder: 'none',
    sortTarget: 'key',
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
  };
}

/** Each key has its own name as value. */
function replyTo({ key }: RangeRequest): RangeReply {
  const kv = { key, value: key, createRevision: 1, modRevision: 1, version: 1, lease: noLease };
  return { kvs: [kv], more: false, count: 1 };
}

function rig(options: Partial<ReadBatchesOptions> = {}) {
  const sent: string[] = [];
  let deferred: (() => void) | undefined;
  const batches = new ReadBatches({
    defer: (run) => {
      deferred = run;
    },
    read: async (request) => {
      sent.push(request.key);
      if (request.key === 'secret') throw new RequestError('permission_denied');
      return { stamp, ...replyTo(request) };
    },
    readAll: async (requests) => {
      sent.push(requests.map(({ key }) => key).join('+'));
      if (requests.some(({ key }) => key === 'secret')) throw new RequestError('permission_denied');
      const results = requests.map(
        (request): TxnOperationReply => ({ type: 'range', reply: replyTo(request), revision: 9 }),
      );
      return { stamp, succeeded: true, results };
    },
    repliesMax: () => 100,
    ...options,
  });
  const values = async (...keys: string[]): Promise<string[]> => {
    const reads = keys.map((key) => batches.read(read(key)));
    deferred?.();
    const settled = await Promise.allSettled(reads);
    return settled.map((one) =>
      one.status === 'fulfilled' ? `${one.value.kvs[0]?.value}` : one.reason.code,
    );
  };
  return { sent, values };
}

test('reads of one turn are sent together, and a single read alone', async () => {
  const { sent, values } = rig();
  assert.deepEqual(await values('a'), ['a']);
  assert.deepEqual(await values('a', 'b', 'c'), ['a', 'b', 'c']);
  assert.deepEqual(sent, ['a', 'a+b+c']);
});

test('a refused read does not fail the others', async () => {
  const { sent, values } = rig();
  assert.deepEqual(await values('a', 'secret', 'b'), ['a', 'permission_denied', 'b']);
  assert.deepEqual(sent, ['a+secret+b', 'a', 'secret', 'b']);
});

test('an outage fails all reads without another attempt', async () => {
  let attempts = 0;
  const readAll = async () => {
    attempts++;
    throw new RequestError('no_leader');
  };
  const { sent, values } = rig({ readAll });
  assert.deepEqual(await values('a', 'b'), ['no_leader', 'no_leader']);
  assert.deepEqual([attempts, sent], [1, []]);
});

test('large values are read in smaller transactions', async () => {
  const { sent, values } = rig({ repliesMax: () => 2 });
  assert.deepEqual(await values('a', 'b', 'c'), ['a', 'b', 'c']);
  assert.deepEqual(sent, ['a+b', 'c']);
});
