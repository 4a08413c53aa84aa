/** Fixed sequences of requests that depend on each other. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { errorTable } from '@lockstep/client/internal/protocol';
import type { Random } from '../../../../server/src/core/base/random.ts';
import {
  KV,
  Lease,
  Maintenance,
  RangeRequest_SortOrder as Order,
  RangeRequest_SortTarget as SortTarget,
  type TxnRequestSchema,
} from '../../../../server/src/etcd/gen/rpc_pb.ts';
import { Election } from '../../../../server/src/etcd/gen/v3election_pb.ts';
import { Lock } from '../../../../server/src/etcd/gen/v3lock_pb.ts';
import {
  bytes,
  type RpcCall,
  rpcCall,
} from '../../../../server/test/support/store-requests/messages.ts';
import type { Outcome } from './compared-api.ts';
import { field, isObject } from './json.ts';
import { randomBytes, wireEnum } from './mutations.ts';
import type { RpcRequest, WatchMessage } from './rpc-request.ts';

/**
 * A request that is sent to Lockstep only, because etcd 3.4 answers it wrongly or crashes, with the
 * expected response of etcd 3.6.
 */
export interface OnlyLockstep extends RpcCall {
  readonly expected: { readonly row: string; readonly code: number; readonly message: string };
}

/** Returns the next request, which may depend on the last response. */
export type Step = (last: Outcome | undefined) => RpcRequest | OnlyLockstep;
export type Sequence = (random: Random) => readonly Step[];

const { put, range, deleteRange, txn, compact } = KV.method;
/** Leases that the generated requests do not use. */
const ownLease = '7701';
const shortLease = '7702';

const always =
  (...requests: (RpcRequest | OnlyLockstep)[]) =>
  (): readonly Step[] =>
    requests.map((request) => () => request);

const key = (text: string) => ({ key: bytes(text) });
const mebibytes = (count: number): Uint8Array => Buffer.alloc(Math.ceil(count * 1024 * 1024), 'v');

const invalidSort = {
  row: 'an unknown sort order or target',
  code: errorTable.invalid_sort_option.grpc,
  message: errorTable.invalid_sort_option.text,
};

function txnWith(request: MessageInitShape<typeof TxnRequestSchema>): RpcCall {
  return rpcCall(txn, request);
}

function putAll(keys: readonly string[]): RpcCall {
  return txnWith({
    success: keys.map((each) => ({ request: { case: 'requestPut', value: key(each) } })),
  });
}

const ties = { ...key('tie'), rangeEnd: bytes('tif') };

export const sequences: Readonly<Record<string, Sequence>> = {
  'operations without a kind': always(
    txnWith({ success: [{}] }),
    txnWith({ failure: [{}] }),
    txnWith({ success: [{ request: { case: 'requestTxn', value: { failure: [{}] } } }] }),
    txnWith({}),
    txnWith({ compare: [{}] }),
    txnWith({ compare: [{ key: bytes('~') }] }),
    txnWith({ compare: [{ key: bytes('nothing') }] }),
  ),
  'empty requests': always(
    rpcCall(range, {}),
    rpcCall(range, { rangeEnd: bytes('\0') }),
    rpcCall(put, {}),
    rpcCall(put, { value: bytes('v') }),
    rpcCall(deleteRange, {}),
    rpcCall(deleteRange, { rangeEnd: bytes('\0') }),
    rpcCall(compact, {}),
    rpcCall(Lease.method.leaseRevoke, {}),
    rpcCall(Lease.method.leaseTimeToLive, {}),
    rpcCall(Lease.method.leaseTimeToLive, { keys: true }),
    rpcCall(Lease.method.leaseKeepAlive, {}),
    rpcCall(Maintenance.method.alarm, {}),
  ),
  'binary keys and values': (random) => {
    const key = randomBytes(random);
    return always(
      rpcCall(put, { key, value: randomBytes(random), prevKv: true }),
      rpcCall(range, { key }),
      rpcCall(put, { key, value: randomBytes(random), prevKv: true }),
      rpcCall(range, { key, rangeEnd: bytes('\0'), limit: 2n }),
      rpcCall(deleteRange, { key, prevKv: true }),
    )();
  },
  'unknown sort orders and targets': always(
    {
      ...rpcCall(range, { ...key('a'), rangeEnd: bytes('b'), sortOrder: wireEnum<Order>(7) }),
      expected: invalidSort,
    },
    {
      ...rpcCall(range, { ...key('a'), rangeEnd: bytes('b'), sortTarget: wireEnum<SortTarget>(9) }),
      expected: invalidSort,
    },
  ),
  'ignoreValue and ignoreLease': always(
    rpcCall(put, { ...key('a'), value: bytes('x') }),
    rpcCall(put, { ...key('a'), value: bytes('y'), ignoreValue: true }),
    rpcCall(put, { ...key('a'), ignoreValue: true, prevKv: true }),
    rpcCall(put, { ...key('a'), lease: '1', ignoreLease: true }),
    rpcCall(put, { ...key('a'), ignoreLease: true, ignoreValue: true, prevKv: true }),
    rpcCall(put, { ...key('never'), ignoreValue: true }),
    rpcCall(put, { ...key('never'), ignoreLease: true }),
    rpcCall(put, { ignoreValue: true, value: bytes('y') }),
  ),
  'large values': always(
    rpcCall(put, { ...key('big'), value: mebibytes(1.2) }),
    rpcCall(range, key('big')),
    rpcCall(put, { ...key('big'), value: mebibytes(1.6) }),
    rpcCall(put, { ...key('big'), value: mebibytes(2.5) }),
    txnWith({
      success: ['big1', 'big2'].map((each) => ({
        request: { case: 'requestPut', value: { ...key(each), value: mebibytes(0.9) } },
      })),
    }),
    rpcCall(deleteRange, { ...key('big'), prevKv: true }),
  ),
  'a large key': always(
    rpcCall(put, { key: Buffer.alloc(40_000, 'k'), value: bytes('v') }),
    rpcCall(deleteRange, { key: Buffer.alloc(40_000, 'k'), prevKv: true }),
  ),
  'TTLs of leases': always(
    rpcCall(Lease.method.leaseGrant, { ID: shortLease, TTL: -5n }),
    rpcCall(Lease.method.leaseGrant, { ID: shortLease, TTL: 100n }),
    rpcCall(Lease.method.leaseTimeToLive, { ID: shortLease, keys: true }),
    rpcCall(Lease.method.leaseRevoke, { ID: shortLease }),
    rpcCall(Lease.method.leaseGrant, { ID: shortLease, TTL: 0n }),
    rpcCall(Lease.method.leaseRevoke, { ID: shortLease }),
    rpcCall(Lease.method.leaseRevoke, { ID: shortLease }),
    rpcCall(Lease.method.leaseGrant, { ID: shortLease, TTL: 9_000_000_001n }),
    rpcCall(Lease.method.leaseGrant, { ID: shortLease, TTL: 2n ** 63n - 1n }),
    rpcCall(Lease.method.leaseGrant, { ID: shortLease, TTL: -(2n ** 63n) }),
    rpcCall(Lease.method.leaseRevoke, { ID: shortLease }),
    rpcCall(Lease.method.leaseKeepAlive, { ID: shortLease }),
    rpcCall(Lease.method.leaseTimeToLive, { ID: shortLease, keys: true }),
    rpcCall(Lease.method.leaseTimeToLive, { ID: '-3' }),
    rpcCall(Lease.method.leaseKeepAlive, { ID: '-3' }),
    rpcCall(Lease.method.leaseRevoke, { ID: '-3' }),
    rpcCall(Lease.method.leaseGrant, { ID: '-3', TTL: 100n }),
    rpcCall(put, { ...key('a'), lease: '-3' }),
    rpcCall(Lease.method.leaseTimeToLive, { ID: '-3', keys: true }),
    rpcCall(Lease.method.leaseLeases, {}),
    rpcCall(Lease.method.leaseRevoke, { ID: '-3' }),
  ),
  'a revision in fragments': (random) => {
    const stream = random.below(2);
    const watch = (union: WatchMessage['request']['requestUnion']): WatchMessage => ({
      kind: 'watch',
      stream,
      request: { ...(union && { requestUnion: union }) },
    });
    const parts = ['part1', 'part2', 'part3'].map((each) => ({
      request: { case: 'requestPut' as const, value: { ...key(each), value: mebibytes(0.45) } },
    }));
    const range = { ...key('part'), rangeEnd: bytes('paru') };
    const value = { ...range, watchId: 77n, prevKv: true, fragment: random.oneIn(2) };
    return always(
      txnWith({ success: parts }),
      watch({ case: 'createRequest', value }),
      txnWith({ success: parts }),
      rpcCall(deleteRange, range),
      watch({ case: 'progressRequest', value: {} }),
      watch({ case: 'cancelRequest', value: { watchId: 77n } }),
    )();
  },
  'more than twelve pairs with equal sort values': always(
    putAll(Array.from({ length: 20 }, (_, at) => `tie${String.fromCharCode(97 + at)}`)),
    putAll(['tiea', 'tied', 'tiee', 'tiei', 'tiem', 'tien', 'tier']),
    ...[Order.ASCEND, Order.DESCEND].map((sortOrder) =>
      rpcCall(range, { ...ties, sortOrder, sortTarget: SortTarget.VERSION }),
    ),
    rpcCall(deleteRange, ties),
  ),
  'a lock': always(
    rpcCall(Lease.method.leaseGrant, { ID: ownLease, TTL: 500n }),
    rpcCall(Lock.method.lock, { name: bytes('lock'), lease: ownLease }),
    rpcCall(Lock.method.lock, { name: bytes('lock'), lease: ownLease }),
    rpcCall(range, { ...key('lock/'), rangeEnd: bytes('lock0') }),
    rpcCall(Lock.method.unlock, { key: bytes(`lock/${Number(ownLease).toString(16)}`) }),
    rpcCall(Lock.method.unlock, { key: bytes(`lock/${Number(ownLease).toString(16)}`) }),
    rpcCall(Lock.method.unlock, {}),
    rpcCall(Lock.method.lock, { name: bytes('\xff\x00'), lease: ownLease }),
    // A lock with an empty name waits for all keys that begin with a slash.
    rpcCall(deleteRange, { ...key('/'), rangeEnd: bytes('0') }),
    rpcCall(Lock.method.lock, { lease: ownLease }),
    rpcCall(Lock.method.lock, { name: bytes('lock'), lease: '7799' }),
    rpcCall(Lease.method.leaseRevoke, { ID: ownLease }),
    rpcCall(Lock.method.lock, { name: bytes('lock'), lease: ownLease }),
  ),
  'an election': election,
  alarms: always(
    rpcCall(Maintenance.method.alarm, { action: 0 }),
    rpcCall(Maintenance.method.alarm, { action: 2 }),
    rpcCall(Maintenance.method.alarm, { action: 2, alarm: 1 }),
    rpcCall(Maintenance.method.alarm, { action: 2, alarm: 1, memberID: '5' }),
    rpcCall(Maintenance.method.alarm, { action: 0, alarm: 1 }),
  ),
};

function election(): readonly Step[] {
  const { campaign, leader, proclaim, resign } = Election.method;
  const name = bytes('vote');
  let mine: MessageInitShape<typeof Election.method.proclaim.input>['leader'];
  const steps: Step[] = [
    () => rpcCall(leader, { name }),
    () => rpcCall(Lease.method.leaseGrant, { ID: ownLease, TTL: 500n }),
    () => rpcCall(campaign, { name, lease: ownLease, value: bytes('one') }),
    (last) => {
      const current = field(last?.answers[0], 'leader');
      if (isObject(current)) {
        const at = Buffer.from(String(current.key), 'base64');
        mine = { name, key: at, rev: BigInt(String(current.rev)), lease: ownLease };
      }
      return rpcCall(leader, { name });
    },
    () => rpcCall(campaign, { name, lease: ownLease, value: bytes('two') }),
    () => rpcCall(proclaim, { ...(mine && { leader: mine }), value: bytes('three') }),
    () => rpcCall(leader, { name }),
    () => rpcCall(proclaim, { leader: { ...mine, rev: 1n }, value: bytes('four') }),
    () => rpcCall(proclaim, { value: bytes('four') }),
    () => rpcCall(resign, {}),
    () => rpcCall(resign, { leader: { ...mine, rev: 1n } }),
    () => rpcCall(resign, { ...(mine && { leader: mine }) }),
    () => rpcCall(resign, { ...(mine && { leader: mine }) }),
    () => rpcCall(proclaim, { ...(mine && { leader: mine }), value: bytes('five') }),
    () => rpcCall(leader, { name }),
    () => rpcCall(leader, {}),
    () => rpcCall(campaign, { name, lease: '7799', value: bytes('six') }),
    () => rpcCall(Lease.method.leaseRevoke, { ID: ownLease }),
  ];
  return steps;
}
