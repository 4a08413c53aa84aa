/** Takes a waiting run as far as its request for a slot, and explains what it is waiting for. */
import { Fleet } from '../../policy/fleet/fleet.ts';
import { availabilityOf } from '../../policy/fleet/fleet-host.ts';
import {
  healthFailureOf,
  holdsSlot,
  isRun,
  type RegisteredHost,
  stateOf,
} from '../../policy/records/host-phases.ts';
import type { RunRequest } from '../../policy/records/record-types.ts';
import { whyNot } from '../../policy/rules/decide-grants.ts';
import { runObjection } from '../../policy/rules/run-rules.ts';
import {
  canRunInOwnSlot,
  hasUnverifiedRun,
  markRunning,
  requestRun,
  type SubmittedRun,
  unconfirmedSession,
} from '../../policy/steps/runs.ts';
import type { Step } from '../../policy/steps/step.ts';
import { applyRecord } from '../../store/fleet-feed.ts';
import { memberFaultOf } from '../../store/member-health.ts';
import { type AgentContext, checkHealth, checksOf, syncPolicy } from '../context.ts';
import { readBackends } from '../steps/backend-capacity.ts';
import type { RunReply } from './local-runs.ts';

/** Longer than a load balancer takes to reboot, or to probe an agent that has just started. */
const undrainableMsMax = 5 * 60_000;
/** Each look reads every host's record, so larger fleets look less often. */
const lookMsPerHost = 50;

export interface RunContext extends AgentContext {
  /**
   * Returns the name of the store member on this host, which may have joined since the agent
   * started.
   */
  findMember(): Promise<string | undefined>;
}

/**
 * Unlike `OwnRecord.change`, this wakes the agent's main loop, as another process's write would.
 */
export async function changeRecord(
  { store, settings, identity, until }: AgentContext,
  make: (host: RegisteredHost, at: number) => Step | undefined,
): Promise<void> {
  const options = { by: 'agent', if: [identity.isOurs], signal: until };
  await store.change(settings.id, ({ host }) => host && make(host, store.clock.now()), options);
}

export class RunAdmission {
  readonly #run: SubmittedRun;
  #drainableAt: number;
  #nextLookAt = 0;

  constructor(run: SubmittedRun, now: number) {
    this.#run = run;
    this.#drainableAt = now;
  }

  /** Returns what to tell the caller; undefined if there is nothing new. */
  async step(own: RegisteredHost, context: RunContext): Promise<RunReply | undefined> {
    const { phase } = own;
    if (holdsSlot(phase) && phase.request.run?.id === this.#run.id && !canRunInOwnSlot(own))
      return {
        kind: 'draining',
        why: 'wait' in phase && phase.wait ? `waiting for ${phase.wait.what}` : undefined,
      };
    const { store } = context;
    if (store.clock.now() < this.#nextLookAt) return undefined;
    const fleet = new Fleet(store.keys);
    for await (const { kv } of store.records(store.keys.root, { signal: context.until }))
      applyRecord(fleet, kv);
    this.#nextLookAt = store.clock.now() + lookMsPerHost * fleet.hosts.size;
    const hotfix = await hotfixOf(own, fleet, context);
    const neighbors = Array.from(fleet.group(own.group).hosts.values(), ({ decoded }) => decoded);
    const isHotfix = hotfix !== undefined || holdsSlot(phase);
    const waiting = { host: own.id, since: this.#run.since, isHotfix };
    const objection = runObjection(waiting, neighbors, store.clock.now());
    if (objection?.kind === 'waiting') await this.#holdBack(context);
    if (objection !== undefined) return objection;
    if (!holdsSlot(phase))
      return (await this.#request(hotfix, context)) ?? waitReply(own, fleet, context);
    if (!isOpenToFix(own))
      return {
        kind: 'waiting',
        why: `this host is ${stateOf(phase)}: ${healthFailureOf(own.health)?.why ?? phase.request.reason}`,
      };
    await changeRecord(context, (host, at) =>
      isOpenToFix(host) ? markRunning(host, phase.slot.id, this.#run, at) : undefined,
    );
    return undefined;
  }

  /** Keeps the run's place in the queue, without letting it get a slot. */
  async #holdBack(context: RunContext): Promise<void> {
    this.#drainableAt = context.store.clock.now();
    const wanted = { ...this.#run, session: unconfirmedSession, backends: undefined };
    await changeRecord(context, (host) => requestRun(host, wanted));
  }

  /** Writes or refreshes the request. Returns a reply only if the host can't be drained. */
  async #request(hotfix: RunRequest['hotfix'], context: RunContext): Promise<RunReply | undefined> {
    const { settings, store, until } = context;
    const obstacle = hotfix === undefined ? await settings.host.obstacle(until) : undefined;
    const { report: backends, fault } = await readBackends(context, until);
    const why = fault ?? (obstacle?.cause === 'no-balancer' ? obstacle.why : undefined);
    if (why !== undefined && hotfix !== 'out-of-rotation') {
      const isLate = store.clock.now() > this.#drainableAt + undrainableMsMax;
      return { kind: isLate ? 'rejected' : 'waiting', why: `this host cannot be drained: ${why}` };
    }
    this.#drainableAt = store.clock.now();
    const member = await context.findMember();
    const session = context.identity.session.leaseId;
    const wanted = { ...this.#run, session, hotfix, backends };
    await changeRecord(context, (host) => requestRun({ ...host, member }, wanted));
    return undefined;
  }
}

/**
 * A previous fix gets its verification first, which a waiting run cuts short if the checks fail.
 */
function isOpenToFix(host: RegisteredHost): boolean {
  return canRunInOwnSlot(host) && !hasUnverifiedRun(host);
}

/**
 * Checks afresh, because the record shows a host that has recovered as down for the soak period.
 */
async function hotfixOf(
  own: RegisteredHost,
  fleet: Fleet,
  context: AgentContext,
): Promise<RunRequest['hotfix']> {
  if (healthFailureOf(own.health) === undefined || holdsSlot(own.phase)) return undefined;
  const checks = checksOf(await syncPolicy(own, context), own.id);
  const found = await checkHealth({ checks, services: own.services, isDecisive: true }, context);
  if (own.isDrained === true || found?.isHeld === true) return 'out-of-rotation';
  if (found?.cause !== 'check') return undefined;
  // Other checks may fail because of other hosts, while this one is still serving.
  if ((await context.settings.host.isReady(context.until)).isHealthy) return 'unhealthy';
  return mayFailOpen(own, fleet, context) ? 'unhealthy' : 'out-of-rotation';
}

/**
 * When no server passes its HTTP health check, the nginx poller and some cloud load balancers send
 * requests to all of them, so a host that isn't ready may still be serving.
 */
function mayFailOpen(own: RegisteredHost, fleet: Fleet, { abilities }: AgentContext): boolean {
  if (abilities.askedBy !== 'http') return false;
  const hosts = [...fleet.group(own.group).hosts.values()];
  return hosts.length > 1 && !hosts.some((host) => availabilityOf(host) === 'up');
}

async function waitReply(
  own: RegisteredHost,
  fleet: Fleet,
  { store, until }: AgentContext,
): Promise<RunReply | undefined> {
  if (!isRun(own.phase)) return undefined;
  const memberFault = own.member && (await memberFaultOf(store.client, { signal: until }));
  const [reason] = whyNot(fleet, own.id, store.clock.circumstances(memberFault));
  return reason && { kind: 'waiting', why: reason.message };
}
