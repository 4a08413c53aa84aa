/** Inner names that need Node. The entry `internal/node` may change with any version. */
export { type Route, routeTo } from './connection/proxy-node.ts';
export { actAfterDeath } from './guardian/after-death-node.ts';
export { Guardian } from './guardian/guardian-node.ts';
export * from './process-group-node.ts';
export {
  killedMsMax,
  type ListedProcess,
  livingProcesses,
  sendSignal,
  untilGone,
} from './process-table-node.ts';
export { replaceFile, syncDirectory } from './replace-file-node.ts';
