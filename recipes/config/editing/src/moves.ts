export { type CopyRequest, copyComparison } from './diff/copy.ts';
export { ForgottenError, revertComparison } from './diff/revert.ts';
