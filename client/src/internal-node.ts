/** Internals that require Node. The `internal/node` entry point may change in any version. */

export { actAfterDeath } from './guardian/crash-cleanup-node.ts';
export { Guardian } from './guardian/guardian-node.ts';
export * from './runtime/process-group-node.ts';
export {
  killedMsMax,
  type ListedProcess,
  livingProcess,
  livingProcesses,
  sendSignal,
  untilGone,
} from './runtime/process-table-node.ts';
export { replaceFile, syncDirectory } from './runtime/replace-file-node.ts';
export { type ProxyRoute, proxyFor } from './transport/proxy-node.ts';
