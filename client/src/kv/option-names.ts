/**
 * The valid option names for key operations. Browsers check them too, because unknown options are
 * dropped before a member sees them.
 */

import type { CallOptions } from '../calls/call.ts';
import { invalid, nullOptions } from '../errors/errors.ts';
import { checkOptionNames } from '../options/option-warnings.ts';
import type { WatchOptions } from '../watch/watch.ts';
import type { Selector } from './key-value.ts';
import type {
  CompactOptions,
  DeleteOptions,
  KeepValueOptions,
  RangeOptions,
  ScanOptions,
} from './options.ts';
import { refuseIfRevision } from './params.ts';

type Names<Options> = Readonly<Record<keyof Options, 1>>;
type OperationNames<Options> = Names<Omit<Options, keyof CallOptions | 'ifRevision'>>;

const call: Names<CallOptions> = { timeoutMs: 1, signal: 1 };
const selector = { key: 1, rangeEnd: 1, prefix: 1, fromKey: 1 };
const read = { revision: 1, serializable: 1, limit: 1, keysOnly: 1 } as const;
const put: OperationNames<KeepValueOptions> = {
  lease: 1,
  prevKv: 1,
  ignoreValue: 1,
  ignoreLease: 1,
};
const remove: OperationNames<DeleteOptions> = { prevKv: 1 };
const range: OperationNames<RangeOptions> = {
  ...read,
  countOnly: 1,
  sortOrder: 1,
  sortTarget: 1,
  minModRevision: 1,
  maxModRevision: 1,
  minCreateRevision: 1,
  maxCreateRevision: 1,
};
const watch: Names<WatchOptions> = {
  initial: 1,
  startRevision: 1,
  resume: 1,
  prevKv: 1,
  keysOnly: 1,
  noPut: 1,
  noDelete: 1,
  progressNotify: 1,
  onCompaction: 1,
  overflow: 1,
  bufferBytes: 1,
  signal: 1,
};
const write = { ...put, ifRevision: 1, ...call };

const optionsByMethod = {
  'put()': write,
  'create()': write,
  'update()': write,
  'modify()': { lease: 1, ...call },
  'get()': { ...range, ...call },
  'range()': { ...range, ...call },
  'scan()': { ...read, queueOnly: 1, ...call } satisfies Names<ScanOptions>,
  'delete()': { ...remove, ifRevision: 1, ...call },
  'txn()': call,
  'watch()': { ...selector, ranges: 1, ...watch },
  'compact()': { physical: 1, advance: 1, ...call } satisfies Names<CompactOptions>,
  'op.put()': put,
  'op.get()': range,
  'op.range()': range,
  'op.delete()': remove,
};

const writes = new Set(['put()', 'create()', 'update()', 'delete()']);

const expiryHint =
  'to make a key expire, attach a lease: pass { lease: (await client.leases.grant({ ttl })).id }';
const ifAbsentHint = 'to write a key only if it does not exist, call create(key, value)';

const hints = {
  ttl: expiryHint,
  EX: expiryHint,
  PX: expiryHint,
  NX: ifAbsentHint,
  nx: ifAbsentHint,
  prefix: "to select a prefix, call range() or delete() with { prefix: 'a/' } instead of a key",
};

/**
 * @throws InvalidError for any option that a call would ignore, including options misplaced in its
 * selector.
 */
export function checkKeyOptions(
  what: keyof typeof optionsByMethod,
  options: object,
  keys?: Selector,
): void {
  if (options === null) throw nullOptions(what);
  checkOptionNames(what, options, optionsByMethod[what], hints);
  if ('ifRevision' in options && options.ifRevision === undefined && writes.has(what))
    throw invalid(
      `${what}: ifRevision is undefined; pass read?.modRevision ?? 0 to require that a missing key is still missing, or omit it to write unconditionally`,
    );
  if (typeof keys !== 'object' || keys === null || keys instanceof Uint8Array) return;
  refuseIfRevision(keys);
  // Check only plain objects. The fields of a class instance, such as a result of `get`, are not
  // misplaced options.
  if (keys.constructor !== Object) return;
  checkOptionNames(`the selector passed to ${what}`, keys, selector);
  refuseTwoSelectors(what, keys);
}

/** @throws InvalidError if a selector has fields that another of its fields would override. */
export function refuseTwoSelectors(what: string, keys: object): void {
  const { key, rangeEnd, fromKey, from, to } = keys as Record<string, unknown>;
  const isOpen = 'prefix' in keys || 'fromKey' in keys;
  if ((isOpen && (key || rangeEnd || from || to)) || ('prefix' in keys && fromKey))
    throw invalid(`${what} takes only one of { key, rangeEnd }, { prefix } and { fromKey }`);
}
