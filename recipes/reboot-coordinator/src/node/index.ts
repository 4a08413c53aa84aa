/** The parts that need Node: the agent's Linux host, load balancer health checks and webhooks. */
export { type Host, unknownVersion } from '../agent/host.ts';
export { AgentCheck, type AgentCheckOptions } from './balancer/haproxy-agent-check.ts';
export * from './deprecated-exports.ts';
export { parseSource, type Source, type SourceContext } from './host/builtin-reboot-sources.ts';
export { conditionCheck } from './host/conditions.ts';
export { type KeyCheck, storeKeyCheck } from './host/health-checks.ts';
export type { LinuxHostOptions } from './host/host-options.ts';
export { LinuxHost } from './host/linux-host.ts';
export { HostError } from './host/machine-id.ts';
export type { NotificationCounts } from './server/metrics.ts';
export type { Notification } from './server/notification.ts';
export { Messenger, type MessengerOptions } from './server/webhook-messenger.ts';
export { switchTrialsOff, switchTrialsOn } from './trial-boot/grub-settings.ts';
