/**
 * Internal exports that the CLI uses to start a member or gateway. They may change in any release.
 */

export { limitGarbage } from '../io/limit-garbage.ts';
export { bootstrapCluster, hasMemberData } from './bootstrap-cluster.ts';
export type { ManagedHost } from './explicit-bootstrap.ts';
export { runGateway } from './gateway.ts';
export { heapBytesMax } from './heap-limit.ts';
export { checkGateway, checkMember } from './preflight.ts';
export { runMember } from './run-member.ts';
