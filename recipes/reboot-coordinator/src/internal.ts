/** Inner names for the command. They may change with any version. */
export { type AgentRole, setAgentRole, setSharedAgentRole } from './coordinator/agent-role.ts';
export { withCoordinator } from './coordinator/with-coordinator.ts';
export { checkedGroup, checkedId } from './store/names.ts';
