/** Internal Node-only exports for the CLI, which may change in any version. */

export { isFinal, type RunReply } from './agent/runs/local-runs.ts';
export { agentCheckPort } from './balancer/haproxy-agent-check.ts';
export { servedAddress } from './balancer/served-address.ts';
export { pageUrl, readPage } from './balancer/stats-page.ts';
export { parseCondition } from './checks/conditions.ts';
export { parseCheck, runCheck } from './checks/health-checks.ts';
export { previewAgent } from './linux/agent/dry-run.ts';
export { findLocalMember, isLocalAddress } from './linux/agent/local-member.ts';
export { StateDirectory } from './linux/agent/state-directory.ts';
export { trialsEndedText } from './linux/boot/failed-kernel.ts';
export {
  areTrialSettingsCurrent,
  areTrialsOn,
  updateTrialSettings,
  whyInitrdIsSkipped,
  whyNoTrials,
} from './linux/boot/grub-settings.ts';
export { idleTimerText } from './linux/host/conflicting-updaters.ts';
export { agentCheckOf } from './linux/host/host-options.ts';
export { RunCaller } from './linux/runs/run-caller.ts';
export { NginxPoller } from './nginx/poller.ts';
export {
  RebootServer,
  type RebootServerOptions,
  type RebootServerTls,
} from './server/reboot-server.ts';
export { readWebhooks, webhookUrl } from './store/webhook-urls.ts';
export * from './system/http-request.ts';
export { type ImportedHolder, importedHolder } from './system/imported-holder.ts';
export { applicationMachineId, readMachineId } from './system/machine-id.ts';
export { sendTrialMessage, tryWebhooks } from './webhooks/send-test-message.ts';
