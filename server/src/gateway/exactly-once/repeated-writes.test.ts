import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ByteString, type Once, RequestError } from '@lockstep/client/internal/protocol';
import * as fc from 'fast-check';
import { TestStore } from '../../../../test/support/members/test-store.ts';
import { checkTxn } from '../../service/request-validation.ts';
import type {
  DeleteRangeRequest,
  LeaseGrantRequest,
  PutRequest,
  RangeRequest,
  TxnOperation,
  TxnRequest,
} from '../../store.ts';
import { ClientRecords, ExactlyOnceStore } from './exactly-once-store.ts';

type Write =
  | Exclude<TxnOperation, { type: 'range' }>
  | { readonly type: 'leaseGrant'; readonly request: LeaseGrantRequest }
  | { readonly type: 'leaseRevoke'; readonly request: { readonly id: string } };

/** A write, and after how many other writes it is repeated. */
interface Sent {
  readonly write: Write;
  readonly repeats: readonly number[];
}

const key = fc.constantFrom('a', 'b', 'c', 'd').map((text) => text as ByteString);
const value = fc.constantFrom('1', '2').map((text) => text as ByteString);
const leaseId = fc.constantFrom('71', '72');
const rangeEnd = fc.constantFrom('', 'c', '\0', '\xff\xff').map((text) => text as ByteString);

const put: fc.Arbitrary<PutRequest> = fc
  .record({
    key,
    value,
    prevKv: fc.boolean(),
    ignoreValue: fc.boolean(),
    lease: fc.oneof({ weight: 4, arbitrary: fc.constant('0') }, leaseId),
    ignoreLease: fc.constant(false),
  })
  .map((request) => (request.ignoreValue ? { ...request, value: '' as ByteString } : request));
const deleteRange: fc.Arbitrary<DeleteRangeRequest> = fc.record({
  key,
  rangeEnd,
  prevKv: fc.boolean(),
});
const range: fc.Arbitrary<RangeRequest> = fc.record({
  key,
  rangeEnd,
  limit: fc.nat(2),
  revision: fc.constant(0),
  keysOnly: fc.boolean(),
  countOnly: fc.boolean(),
  sortOrder: fc.constantFrom('none', 'descend'),
  sortTarget: fc.constantFrom('key', 'mod'),
  minModRevision: fc.constant(0),
  maxModRevision: fc.constant(0),
  minCreateRevision: fc.constant(0),
  maxCreateRevision: fc.constant(0),
});

function operation<Type extends string, Request>(type: Type, requests: fc.Arbitrary<Request>) {
  return requests.map((request) => ({ type, request }));
}

/** Each branch writes. */
const branch = fc
  .tuple(
    fc.array(fc.oneof(operation('range', range), operation('deleteRange', deleteRange)), {
      maxLength: 2,
    }),
    operation('put', put),
    fc.array(operation('range', range), { maxLength: 1 }),
  )
  .map(([before, written, after]): TxnOperation[] => [...before, written, ...after]);
const txn: fc.Arbitrary<TxnRequest> = fc
  .record({
    compares: fc.array(
      fc.record({
        key,
        rangeEnd,
        operand: fc.nat(1),
        target: fc.constant('version' as const),
        operator: fc.constantFrom('=', '>'),
      }),
      { maxLength: 1 },
    ),
    success: branch,
    failure: branch,
  })
  .filter(isValid);

function isValid(request: TxnRequest): boolean {
  try {
    checkTxn(request);
    return true;
  } catch {
    return false;
  }
}

const write: fc.Arbitrary<Write> = fc.oneof(
  operation('put', put),
  operation('deleteRange', deleteRange),
  operation('txn', txn),
  operation('leaseGrant', fc.record({ id: fc.oneof(fc.constant('0'), leaseId), ttl: fc.nat(9) })),
  operation('leaseRevoke', fc.record({ id: leaseId })),
);
const sent: fc.Arbitrary<Sent> = fc.record({
  write,
  repeats: fc.array(fc.nat(3), { maxLength: 2 }),
});

async function send(
  store: ExactlyOnceStore,
  { type, request }: Write,
  once: Once,
): Promise<object> {
  switch (type) {
    case 'put':
      return store.run('kv.put', request, { once });
    case 'deleteRange':
      return store.run('kv.deleteRange', request, { once });
    case 'txn':
      return store.run('kv.txn', request, { once });
    case 'leaseGrant':
    case 'leaseRevoke': {
      const reply =
        type === 'leaseGrant'
          ? await store.run('lease.grant', request, { once })
          : await store.run('lease.revoke', request, { once });
      // No receipt has the revision of these writes.
      return { ...reply, stamp: undefined };
    }
  }
}

/**
 * Sends all writes, and the repeated ones through two gateways in turn. Returns the first replies
 * and the keys.
 */
async function run(writes: readonly Sent[], isRepeating: boolean) {
  const cluster = new TestStore();
  const gateway = () =>
    new ExactlyOnceStore(
      cluster,
      new ClientRecords(
        () => 0,
        () => '99',
      ),
    );
  const gateways = [gateway(), gateway()] as const;
  const { clientId } = await gateways[0].run('client.register', {});
  const replies: (object | string)[] = [];
  let repeated = 0;
  for (const [at, { write }] of writes.entries()) {
    // The numbers have gaps, so that acknowledged receipts are deleted after few writes.
    const onceOf = (index: number): Once => {
      return { clientId, sequence: 1 + 30 * index, ackedBelow: 1 + 30 * Math.max(0, at - 3) };
    };
    replies.push(await send(gateways[0], write, onceOf(at)).catch(codeOf));
    if (!isRepeating) continue;
    for (const [index, earlier] of writes.slice(0, at + 1).entries()) {
      for (const _ of earlier.repeats.filter((delay) => index + delay === at)) {
        const first = replies[index];
        // A refused write may run again.
        if (typeof first === 'string') continue;
        const store = gateways[++repeated % 2 === 0 ? 0 : 1];
        const reply = await send(store, earlier.write, onceOf(index)).catch(codeOf);
        if (reply === 'reply_evicted' && earlier.write.type === 'txn') continue;
        assert.deepEqual(reply, first);
      }
    }
  }
  const everything = { key: '\0', rangeEnd: '\xff' } as { key: ByteString; rangeEnd: ByteString };
  const scan = { ...everything, after: '' as ByteString, revision: 0, limit: 0 };
  const { kvs } = await cluster.run('kv.scan', { ...scan, bytesMax: 1e6, keysOnly: false });
  return { replies, kvs };
}

function codeOf(error: unknown): string {
  if (error instanceof RequestError) return error.code;
  throw error;
}

test('writes that are sent several times have the effects and replies of writes sent once', async () => {
  const writes = fc.array(sent, { minLength: 1, maxLength: 12 });
  const property = fc.property(writes, async (sequence) => {
    assert.deepEqual(await run(sequence, true), await run(sequence, false));
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});
