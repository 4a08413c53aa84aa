/**
 * Internal names that 1.2 exported from `lockstep/reboot-coordinator/node`. They are deprecated so
 * that editors don't suggest them.
 */
export {
  /** @deprecated Not meant for applications. */ notifiedKinds,
} from '../policy/alerts/history-kinds.ts';
export {
  /** @deprecated Not meant for applications. */ readWebhooks,
  /** @deprecated Not meant for applications. */ webhookUrl,
} from '../store/webhook-urls.ts';
export {
  /** @deprecated Not meant for applications. */ type AgentPreviewOptions,
  /** @deprecated Not meant for applications. */ type Finding,
  /** @deprecated Not meant for applications. */ previewAgent,
} from './agent/dry-run.ts';
export {
  /** @deprecated Not meant for applications. */ findLocalMember,
  /** @deprecated Not meant for applications. */ isLocalAddress,
  /** @deprecated Not meant for applications. */ type LocalMember,
} from './agent/local-member.ts';
export {
  /** @deprecated Not meant for applications. */ StateDirectory,
} from './agent/state-directory.ts';
export {
  /** @deprecated Not meant for applications. */ agentCheckPort,
} from './balancer/haproxy-agent-check.ts';
export {
  /** @deprecated Not meant for applications. */ servedAddress,
} from './balancer/served-address.ts';
export {
  /** @deprecated Not meant for applications. */ areTrialsOn,
  /** @deprecated Not meant for applications. */ whyNoTrials,
} from './boot/grub-settings.ts';
export {
  /** @deprecated Not meant for applications. */ parseCondition,
} from './checks/conditions.ts';
export {
  /** @deprecated Not meant for applications. */ type Check,
  /** @deprecated Not meant for applications. */ type CheckContext,
  /** @deprecated Not meant for applications. */ checkForms,
  /** @deprecated Not meant for applications. */ parseCheck,
  /** @deprecated Not meant for applications. */ runCheck,
  /** @deprecated Not meant for applications. */ runChecks,
} from './checks/health-checks.ts';
export {
  /** @deprecated Not meant for applications. */ findConflictingUpdaters as findRivals,
  /** @deprecated Not meant for applications. */ type UpdaterContext as RivalContext,
} from './host/conflicting-updaters.ts';
export {
  /** @deprecated Not meant for applications. */ askAll,
  /** @deprecated Not meant for applications. */ autoSources,
  /** @deprecated Not meant for applications. */ commandSource,
  /** @deprecated Not meant for applications. */ debianSource,
  /** @deprecated Not meant for applications. */ fileSource,
  /** @deprecated Not meant for applications. */ needsRestartingSource,
  /** @deprecated Not meant for applications. */ rpmOstreeSource,
  /** @deprecated Not meant for applications. */ sourceForms,
  /** @deprecated Not meant for applications. */ suseSource,
} from './reboot-sources/builtin-reboot-sources.ts';
export {
  /** @deprecated Not meant for applications. */ type FleetLockAnswered,
  /** @deprecated Not meant for applications. */ type FleetLockHandlerOptions,
  /** @deprecated Not meant for applications. */ fleetLockHandler,
} from './server/fleetlock-handler.ts';
export {
  /** @deprecated Not meant for applications. */ FleetLockCounts,
  /** @deprecated Not meant for applications. */ type FleetReadings,
  /** @deprecated Not meant for applications. */ fleetMetrics,
} from './server/metrics.ts';
export {
  /** @deprecated Not meant for applications. */ RebootServer,
  /** @deprecated Not meant for applications. */ type RebootServerOptions,
  /** @deprecated Not meant for applications. */ type RebootServerTls,
} from './server/reboot-server.ts';
export {
  /** @deprecated Not meant for applications. */ applicationMachineId,
  /** @deprecated Not meant for applications. */ type ImportedHolder,
  /** @deprecated Not meant for applications. */ importedHolder,
  /** @deprecated Not meant for applications. */ readBootId,
  /** @deprecated Not meant for applications. */ readMachineId,
} from './system/machine-id.ts';
export {
  /** @deprecated Not meant for applications. */ Notifier,
  /** @deprecated Not meant for applications. */ type NotifierOptions,
} from './webhooks/notifier.ts';
export {
  /** @deprecated Not meant for applications. */ sendTrialMessage,
} from './webhooks/send-test-message.ts';
