/** Inner names that need Node. The entry `internal/node` may change with any version. */
export { type Route, routeTo } from './connection/proxy-node.ts';
export * from './process-group-node.ts';
