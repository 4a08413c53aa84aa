export { bytesOfText, compareBytes } from './bytes.ts';
export { type CopyRequest, copyComparison, overlap } from './differences/copy.ts';
export {
  type Change,
  type Comparison,
  changeOf,
  type Difference,
  differencesOf,
  summary,
  type Target,
  type TargetPair,
} from './differences/difference.ts';
export { transactionsOf, valueBytesMax, writeGuarded } from './differences/guarded-write.ts';
export { listed } from './differences/listed.ts';
export { ForgottenError, revertComparison } from './differences/past-keys.ts';
export { StoredKeys, type StoredPair } from './differences/stored-keys.ts';
export {
  byAge,
  isValue,
  type Layout,
  type NamedValue,
  namedValue,
} from './documents/named-value.ts';
