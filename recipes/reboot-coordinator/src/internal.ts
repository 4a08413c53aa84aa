/** Internal exports for the CLI, which may change in any version. */
export { type AgentRole, setAgentRole, setSharedAgentRole } from './coordinator/agent-role.ts';
export { askAboutPackage } from './coordinator/ask-about-package.ts';
export { withCoordinator } from './coordinator/coordinator-status.ts';
export type { PolicyEffects } from './coordinator/policy-writer.ts';
export { pauseIfRestored } from './coordinator/restore-guard.ts';
export { checkedGroup, checkedId } from './store/validate-names.ts';
