/**
 * What a connected agent can do. Agents don't report their version, so each feature is recognized
 * by a field that the same release added to the session record.
 */
import type { AliveRecord } from './record-types.ts';

const features = {
  /** Since 1.1. */
  reportsFailingSources: ({ tellsFaults }) => tellsFaults === true,
  /** Since 1.1: waits for the coordinator's recheck after a drain. */
  awaitsRecheck: ({ tellsFaults }) => tellsFaults === true,
  /** Since 1.2: can belong to a group that is its own canary. */
  testsOwnGroup: ({ knowsTarget }) => knowsTarget !== undefined,
  /** Since 1.4: knows that a blocked kernel exempts the hosts that already run it. */
  exemptsRunningKernel: ({ knowsNewKernel }) => knowsNewKernel === true,
} satisfies Record<string, (agent: AliveRecord) => boolean>;

export type AgentFeature = keyof typeof features;

/** Returns false if no agent is connected. */
export function supports(agent: AliveRecord | undefined, feature: AgentFeature): boolean {
  return agent !== undefined && features[feature](agent);
}
