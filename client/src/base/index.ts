/** The part of the entry `internal` that loads no client, for the server. It may change with any version. */
export { pause, systemClock } from '../clock.ts';
export { type Address, formatAddress, parseAddress } from './address.ts';
export { guardianArgument } from './guardian-argument.ts';
export { isObject } from './is-object.ts';
export { LinkedController, reasonBehind } from './linked-controller.ts';
export { messageOf } from './message-of.ts';
export { noLeaderProblem } from './no-leader-problem.ts';
export { whenAborted } from './shared-listener.ts';
export { shellQuoted } from './shell-quoted.ts';
export { backoffMs, parseDuration } from './time-spans.ts';
export { describeUnhealthy, type UnhealthyReason, unhealthyReasons } from './unhealthy.ts';
export {
  endpointsIn,
  type Given,
  inDns,
  loginIn,
  type TlsFileName,
  tlsFileIn,
} from './variables.ts';
