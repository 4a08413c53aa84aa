/**
 * Internal names that 1.2 exported from `lockstep/reboot-coordinator`. They are deprecated so that
 * editors don't suggest them.
 */
export {
  /** @deprecated Not meant for applications. */ type AgentRole,
  /** @deprecated Not meant for applications. */ type AgentRoleOptions,
  /** @deprecated Not meant for applications. */ setAgentRole,
  /** @deprecated Not meant for applications. */ setSharedAgentRole,
} from './coordinator/agent-role.ts';
export {
  /** @deprecated Not meant for applications. */ Coordinator,
} from './coordinator/coordinator.ts';
export {
  /** @deprecated Not meant for applications. */ withCoordinator,
} from './coordinator/coordinator-status.ts';
export type {
  /** @deprecated Not meant for applications. */ HostPreview as Foreseen,
} from './coordinator/host-preview.ts';
export {
  /** @deprecated Not meant for applications. */ FleetLock,
  /** @deprecated Not meant for applications. */ type FleetLockAnswer,
  /** @deprecated Not meant for applications. */ type FleetLockCall,
  /** @deprecated Not meant for applications. */ type FleetLockOptions,
} from './fleetlock/fleet-lock.ts';
export {
  /** @deprecated Not meant for applications. */ FleetView,
  /** @deprecated Not meant for applications. */ type FleetViewOptions,
} from './store/fleet-view.ts';
export {
  /** @deprecated Not meant for applications. */ checkedGroup,
  /** @deprecated Not meant for applications. */ checkedId,
} from './store/validate-names.ts';
