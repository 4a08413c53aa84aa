/**
 * The subset of the `internal` entry point that the server can import without loading the client.
 * It may change in any version.
 */

export { whenAborted } from './abort-listener.ts';
export { type Address, formatAddress, parseAddress } from './address.ts';
export { pause, systemClock, waitAtMost } from './clock.ts';
export { backoffMs, parseDuration } from './durations.ts';
export {
  endpointsIn,
  type Given,
  inDns,
  loginIn,
  misspelledEndpoints,
  type TlsFileName,
  tlsFileIn,
} from './environment.ts';
export { messageOf } from './error-message.ts';
export { guardianArgument } from './guardian-argument.ts';
export { isObject } from './is-object.ts';
export { LinkedController, reasonBehind } from './linked-controller.ts';
export { noLeaderProblem } from './no-leader-message.ts';
export { metricHeader, metricLabels, metricSample, metricValue } from './prometheus-text.ts';
export { shellQuoted, singleQuoted } from './shell-quoted.ts';
export { intendedZone, TimeZone, type WallTime, whyMisleading } from './time-zones.ts';
export { describeUnhealthy, type UnhealthyReason, unhealthyReasons } from './unhealthy-reasons.ts';
