export { type CopyRequest, copyComparison } from './differences/copy.ts';
export { ForgottenError, revertComparison } from './differences/past-keys.ts';
