/** Inner names with which the command starts a member or a gateway. They may change with any version. */
export { runMember } from '../main.ts';
export { checkGateway, checkMember } from './check.ts';
export { runGateway } from './gateway.ts';
export { heapBytesMax } from './memory.ts';
