/** The parts that need Node: the agent's Linux host, load balancer health checks and webhooks. */
export { type Host, unknownVersion } from './agent/host.ts';
export { AgentCheck, type AgentCheckOptions } from './balancer/haproxy-agent-check.ts';
export { conditionCheck } from './checks/conditions.ts';
export { type KeyCheck, storeKeyCheck } from './checks/health-checks.ts';
export { switchTrialsOff, switchTrialsOn } from './linux/boot/grub-settings.ts';
export type { LinuxHostOptions } from './linux/host/host-options.ts';
export { LinuxHost } from './linux/host/linux-host.ts';
export {
  parseSource,
  type Source,
  type SourceContext,
} from './linux/reboot-sources/builtin-reboot-sources.ts';
export { HostError } from './system/host-error.ts';
export type { Notification, NotificationCounts } from './webhooks/notification.ts';
export { Messenger, type MessengerOptions } from './webhooks/webhook-messenger.ts';
