export { bytesOfText, compareBytes } from './bytes.ts';
export {
  type Change,
  type Comparison,
  type Difference,
  inKeyOrder,
  isOfShape,
  keyIn,
  overlap,
  type Plan,
  type Range,
  type Room,
  startOf,
  type Target,
  type TargetPair,
  withValues,
} from './differences/difference.ts';
export { GuardedWrite, newValues } from './differences/guarded-write.ts';
export { planOf, summary } from './differences/plan.ts';
export { StoredKeys } from './differences/stored-keys.ts';
export { mayWrite, roomAt, valueBytesMax } from './differences/transactions.ts';
export {
  byAge,
  isValue,
  type Layout,
  layeredValues,
  type NamedValue,
  namedValue,
  typeWarning,
} from './documents/named-value.ts';
export { listed } from './printable.ts';
