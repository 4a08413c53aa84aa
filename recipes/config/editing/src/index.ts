export { bytesOfText, compareBytes } from './bytes.ts';
export {
  blindSpotsOf,
  programText,
  readerStatusText,
  requestText,
  watchesText,
} from './client-texts.ts';
export {
  type Change,
  type Comparison,
  type Difference,
  inKeyOrder,
  isMetadataChange,
  keyIn,
  overlap,
  type Plan,
  type Range,
  type RequestLimits,
  startOf,
  type Target,
  type TargetPair,
  withValues,
} from './diff/diff.ts';
export { GuardedWrite, readNewValues } from './diff/guarded-write.ts';
export { planOf, summarizePlan } from './diff/plan.ts';
export { isInScope, readSchemas, readScope } from './diff/schema-scopes.ts';
export { StoredKeys } from './diff/stored-keys.ts';
export { mayWrite, valueBytesMax } from './diff/transactions.ts';
export {
  byAge,
  isValue,
  type Layout,
  layeredValues,
  type NamedValue,
  namedValue,
  typeWarning,
} from './documents/named-value.ts';
export {
  keysNear,
  type NearbyKey,
  type PutConflict,
  putConflict,
} from './documents/put-conflict.ts';
export { visibleShape } from './entries/visible-shape.ts';
export { shortList } from './printable.ts';
export { type JudgedReader, judgeReaders, lastChangeOf } from './reader-status.ts';
export { isRemediable, type Remedy } from './remedies.ts';
