/** Inner names with which the command starts a member or a gateway. They may change with any version. */
export { runMember } from '../main.ts';
export { bootstrapCluster, hasMemberData } from './bootstrap-cluster.ts';
export { checkGateway, checkMember } from './check.ts';
export { runGateway } from './gateway.ts';
export type { ManagedHost } from './managed-host.ts';
export { heapBytesMax } from './memory.ts';
