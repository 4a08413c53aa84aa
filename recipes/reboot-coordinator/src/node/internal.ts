/** Internal Node-only exports for the CLI, which may change in any version. */

export { isFinal, type RunReply } from '../agent/local-runs.ts';
export { readWebhooks, webhookUrl } from '../store/webhook-urls.ts';
export { previewAgent } from './agent/dry-run.ts';
export { findLocalMember, isLocalAddress } from './agent/local-member.ts';
export { StateDirectory } from './agent/state-directory.ts';
export { agentCheckPort } from './balancer/haproxy-agent-check.ts';
export { servedAddress } from './balancer/served-address.ts';
export { pageUrl, readPage } from './balancer/stats-page.ts';
export { parseCondition } from './host/conditions.ts';
export { idleTimerText } from './host/conflicting-updaters.ts';
export { parseCheck, runCheck } from './host/health-checks.ts';
export { agentCheckOf } from './host/host-options.ts';
export {
  applicationMachineId,
  type ImportedHolder,
  importedHolder,
  readMachineId,
} from './host/machine-id.ts';
export * from './http-request.ts';
export { NginxPoller } from './nginx/poller.ts';
export { RunCaller } from './runs/run-caller.ts';
export {
  RebootServer,
  type RebootServerOptions,
  type RebootServerTls,
} from './server/reboot-server.ts';
export { sendTrialMessage, tryWebhooks } from './server/send-test-message.ts';
export { trialsEndedText } from './trial-boot/failed-kernel.ts';
export { areTrialsOn, whyNoTrials } from './trial-boot/grub-settings.ts';
