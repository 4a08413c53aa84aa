/** Key-value pairs, and the requests and replies that operate on them. */
import type { ByteString, CompareOperator, LeaseId } from '@lockstep/client/protocol';
import {
  bit,
  bytes,
  choice,
  count,
  flag,
  type Infer,
  ignoredBelow,
  lease,
  list,
  Message,
  optional,
  required,
  since,
  text,
  withoutDefault,
} from './message-schema.ts';

export const keyValueMessage = new Message({
  key: bytes(1),
  value: bytes(5),
  createRevision: count(2),
  modRevision: count(3),
  version: count(4),
  lease: lease(6),
  /**
   * When the version was written, in Unix seconds by the proposing member's clock; 0 if unknown.
   * Seconds take 8 bytes of memory, whereas milliseconds would take 24.
   */
  writtenAt: since(5, count()),
  /** The user who wrote the version; empty while auth is disabled, and for expired leases. */
  author: since(5, text()),
});

/**
 * One version of a key. Immutable, and shared by histories, the event log, replies and watches.
 * Version 0 is a tombstone.
 */
export interface KeyValue extends Infer<typeof keyValueMessage> {}

const range = { key: bytes(1), rangeEnd: bytes(2) };

export const rangeMessage = new Message({
  ...range,
  /** 0 for no limit. */
  limit: count(3),
  /** 0 for the latest revision. */
  revision: count(4),
  keysOnly: flag(8),
  countOnly: flag(9),
  sortOrder: choice(5, 'none', 'ascend', 'descend'),
  sortTarget: choice(6, 'key', 'version', 'create', 'mod', 'value'),
  /** 0 for no filter. Filters do not change the count. */
  minModRevision: count(10),
  maxModRevision: count(11),
  minCreateRevision: count(12),
  maxCreateRevision: count(13),
});

export const rangeReplyMessage = new Message({
  kvs: list<KeyValue>(2, keyValueMessage),
  more: flag(3),
  count: count(4),
});

export const putMessage = new Message({
  key: bytes(1),
  value: bytes(2),
  lease: lease(3),
  prevKv: bit(4),
  /** Keep the current value; the key must exist. */
  ignoreValue: bit(5),
  /** Keep the current lease; the key must exist. */
  ignoreLease: bit(6),
});

export const putReplyMessage = new Message({ prevKv: optional<KeyValue>(2, keyValueMessage) });

export const deleteRangeMessage = new Message({
  ...range,
  prevKv: flag(3),
  /** Skip the queue entries of locks, elections and jobs. Never set on etcd's API. */
  keepsEntries: ignoredBelow(8, flag()),
});

export const deleteRangeReplyMessage = new Message({
  deleted: count(2),
  kept: since(8, count()),
  prevKvs: list<KeyValue>(3, keyValueMessage),
});

/** A change of a key that a watch delivers. */
export const eventMessage = new Message({
  /** A tombstone (version 0) for a deleted key. */
  kv: required<KeyValue>(2, keyValueMessage),
  prevKv: optional<KeyValue>(3, keyValueMessage),
});

export const watchMessage = new Message({
  /** At least one range. An event in several ranges is delivered once. */
  ranges: list<KeyRange>(0, new Message(range)),
  /** 0 to start after the current revision. */
  startRevision: count(3),
  /** Report progress at intervals while there are no events. */
  progressNotify: flag(4),
  /** Also deliver the previous version of each key, unless it is compacted. */
  prevKv: flag(6),
  noPut: flag(0),
  noDelete: flag(0),
  /** Omit the values, including previous ones. */
  keysOnly: flag(0),
  /**
   * The number of batches to deliver before the client must grant more credits; undefined for no
   * limit.
   */
  credits: withoutDefault(count(0)),
});

/** The operation types, in the order used by the log and by etcd's RequestOp and ResponseOp. */
export const operationTypes = ['range', 'put', 'deleteRange', 'txn'] as const;

/**
 * The request and reply schemas for each type of transaction operation, except nested transactions.
 */
export const operations = {
  range: { request: rangeMessage, reply: rangeReplyMessage },
  put: { request: putMessage, reply: putReplyMessage },
  deleteRange: { request: deleteRangeMessage, reply: deleteRangeReplyMessage },
} as const;

export type WatchEvent = Infer<typeof eventMessage>;
export type WatchRequest = Infer<typeof watchMessage>;
export type RangeRequest = Infer<typeof rangeMessage>;
export type PutRequest = Infer<typeof putMessage>;
export type PutReply = Infer<typeof putReplyMessage>;
export type DeleteRangeRequest = Infer<typeof deleteRangeMessage>;
export type DeleteRangeReply = Infer<typeof deleteRangeReplyMessage>;

export interface RangeReply extends Infer<typeof rangeReplyMessage> {
  /**
   * Set if the response must leave out the values of `kvs`. They are the store's own pairs, because
   * copies without values would take twelve times the memory.
   */
  readonly hidesValues?: boolean | undefined;
  /** Set if `kvs` is empty because a write transaction's earlier ranges left no memory for it. */
  readonly isOmitted?: boolean | undefined;
}

/**
 * The keys in [key, rangeEnd). An empty `rangeEnd` means the single key, "\0" all keys from `key`
 * on (etcd API, RangeRequest).
 */
export interface KeyRange {
  readonly key: ByteString;
  readonly rangeEnd: ByteString;
}

/** The fields that a condition can compare, in the order used by the log and by etcd's enum. */
export const compareTargets = ['version', 'create', 'mod', 'value', 'lease'] as const;

/** A condition on every key of a range (etcd API, Compare). */
export type Compare = KeyRange & {
  readonly operator: CompareOperator;
} & (
    | { readonly target: 'version' | 'create' | 'mod'; readonly operand: number }
    | { readonly target: 'value'; readonly operand: ByteString }
    | { readonly target: 'lease'; readonly operand: LeaseId }
  );

export type TxnOperation =
  | { readonly type: 'range'; readonly request: RangeRequest }
  | { readonly type: 'put'; readonly request: PutRequest }
  | { readonly type: 'deleteRange'; readonly request: DeleteRangeRequest }
  | { readonly type: 'txn'; readonly request: TxnRequest };

/**
 * A transaction. The service has already validated its operation count and keys, and rejected
 * duplicate keys.
 */
export interface TxnRequest {
  readonly compares: readonly Compare[];
  readonly success: readonly TxnOperation[];
  readonly failure: readonly TxnOperation[];
  /**
   * Makes the service apply the higher limits for large transactions. Not written to the log, so
   * members of any version can apply the entry.
   */
  readonly isLarge?: true | undefined;
}

/** Returns true if the put keeps the present value or lease, so that the key must exist. */
export function requiresExistingKey({ ignoreValue, ignoreLease }: PutRequest): boolean {
  return ignoreValue || ignoreLease;
}

/** Returns true if no branch writes. Such a transaction is not replicated. */
export function isReadOnly(request: TxnRequest): boolean {
  return [...request.success, ...request.failure].every(
    (operation) =>
      operation.type === 'range' || (operation.type === 'txn' && isReadOnly(operation.request)),
  );
}

/** `revision` is the store revision after the operation. */
export type TxnOperationReply =
  | { readonly type: 'range'; readonly reply: RangeReply; readonly revision: number }
  | { readonly type: 'put'; readonly reply: PutReply; readonly revision: number }
  | { readonly type: 'deleteRange'; readonly reply: DeleteRangeReply; readonly revision: number }
  | { readonly type: 'txn'; readonly reply: TxnReply; readonly revision: number };

export type OperationType = TxnOperation['type'];
export type ReplyTo<Type extends OperationType> = Extract<
  TxnOperationReply,
  { readonly type: Type }
>['reply'];

export interface TxnReply {
  readonly succeeded: boolean;
  readonly results: readonly TxnOperationReply[];
}
