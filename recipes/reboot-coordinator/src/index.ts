/** Reboots the hosts of a fleet for OS updates, a limited number at a time. */
export { Agent } from './agent/agent.ts';
export type {
  Abilities,
  CheckResult,
  HookFacts,
  HookResult,
  Host,
  Installer,
  InstallResult,
  MachineFacts,
  Need,
  NextVersion,
  Obstacle,
  OnWait,
  PendingUpdates,
  Services,
  TrialBoot,
} from './agent/host.ts';
export type { AgentOptions } from './agent/options.ts';
export type { ConditionCheck } from './coordinator/conditions.ts';
export { type CoordinateOptions, coordinate } from './coordinator/coordinate.ts';
export type { CoordinatorOptions } from './coordinator/coordinator.ts';
export type { HostPreview } from './coordinator/host-preview.ts';
export type { HoldersToImport, ImportOutcome } from './coordinator/import-slot-holders.ts';
export type { ObserveOptions } from './coordinator/observe-fleet.ts';
export { Operator, type OperatorOptions } from './coordinator/operator.ts';
export type {
  ConfirmOptions,
  NowOptions,
  PauseOptions,
  Scope,
} from './coordinator/operator-actions.ts';
export type {
  Change,
  OpenOptions,
  PolicyOptions,
  PolicyPreview,
} from './coordinator/policy-writer.ts';
export * from './policy/index.ts';
export type { HostFacts } from './policy/steps/registration.ts';
export { HostRefusedError } from './store/errors.ts';
export type { HistoryOptions } from './store/reboot-history.ts';
