/** What `lockstep reboot nginx` and an agent's health port tell each other. */

/** The response body, which agents have sent since 1.3. */
export type HealthAnswer = 'serving' | 'drained' | 'the service fails';

const appliedStates = ['up', 'drained', 'failing', 'disabled', 'unknown'] as const;

/**
 * A host's state in the configuration that nginx is running. `disabled`: an operator has marked it
 * `down`.
 */
export type AppliedState = (typeof appliedStates)[number];

export interface NginxReport {
  /** Distinguishes pollers that share an address. */
  readonly id: string;
  readonly applied: AppliedState;
  /** The default ID of the poller's host in a fleet. */
  readonly host?: string | undefined;
}

export const reportHeader = 'lockstep-nginx';

/**
 * A response header: `true` if no other load balancer checks this agent. It is missing if the agent
 * has only just started, or is older than 3.0.
 */
export const onlyBalancerHeader = 'lockstep-only-balancer';

export function formatReport({ id, applied, host = '' }: NginxReport): string {
  return `${id} ${applied} ${host}`.trim();
}

export function parseReport(header: unknown): NginxReport | undefined {
  const [, id, state, host] =
    /^(\w{1,64}) (\S+)(?: (\w{1,64}))?/.exec(typeof header === 'string' ? header : '') ?? [];
  if (id === undefined) return undefined;
  return { id, host, applied: appliedStates.find((one) => one === state) ?? 'unknown' };
}
