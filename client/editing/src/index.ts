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
  startOf,
  type Target,
  type TargetPair,
} from './differences/difference.ts';
export { GuardedWrite, mayWrite, newValues, valueBytesMax } from './differences/guarded-write.ts';
export { planOf, summary } from './differences/plan.ts';
export { StoredKeys } from './differences/stored-keys.ts';
export {
  byAge,
  isValue,
  type Layout,
  layeredValues,
  type NamedValue,
  namedValue,
} from './documents/named-value.ts';
export { listed } from './printable.ts';
