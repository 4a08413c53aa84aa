/** Internal Node-only exports for the CLI, which may change in any version. */

export { isFinal, type RunReply } from '../agent/runs/local-runs.ts';
export { readWebhooks, webhookUrl } from '../store/webhook-urls.ts';
export { previewAgent } from './agent/dry-run.ts';
export { findLocalMember, isLocalAddress } from './agent/local-member.ts';
export { StateDirectory } from './agent/state-directory.ts';
export { agentCheckPort } from './balancer/haproxy-agent-check.ts';
export { servedAddress } from './balancer/served-address.ts';
export { pageUrl, readPage } from './balancer/stats-page.ts';
export { trialsEndedText } from './boot/failed-kernel.ts';
export {
  areTrialSettingsCurrent,
  areTrialsOn,
  updateTrialSettings,
  whyInitrdIsSkipped,
  whyNoTrials,
} from './boot/grub-settings.ts';
export { parseCondition } from './checks/conditions.ts';
export { parseCheck, runCheck } from './checks/health-checks.ts';
export { idleTimerText } from './host/conflicting-updaters.ts';
export { agentCheckOf } from './host/host-options.ts';
export * from './http-request.ts';
export { NginxPoller } from './nginx/poller.ts';
export { RunCaller } from './runs/run-caller.ts';
export {
  RebootServer,
  type RebootServerOptions,
  type RebootServerTls,
} from './server/reboot-server.ts';
export {
  applicationMachineId,
  type ImportedHolder,
  importedHolder,
  readMachineId,
} from './system/machine-id.ts';
export { sendTrialMessage, tryWebhooks } from './webhooks/send-test-message.ts';
