import { type CallOptions, type Client, Maintenance, Members } from '@lockstep/client';
import { describeUnhealthy, messageOf } from '@lockstep/client/internal';
import type { Fleet } from '../policy/fleet/fleet.ts';
import { voterFault } from '../policy/rules/host-rules.ts';

export const memberCheckMs = 5_000;
const answerMsMax = 2_000;
/** Longer than a member takes to restart. */
const unreachableMsMin = 60_000;
/**
 * The maximum lag in log entries. A member that is further behind cannot be counted on for a
 * quorum.
 */
const entriesBehindMax = 5_000;

/**
 * Returns why no host that runs a store member may go down now, such as a voter that does not
 * respond, is unhealthy or lags behind; undefined when all voters are healthy.
 * @param own the member on a host that has drained. The drain may have stopped it.
 * @throws the signal's reason.
 */
export async function memberFaultOf(
  client: Client,
  call: CallOptions = {},
  own?: string,
): Promise<string | undefined> {
  try {
    // After a drain, use a linearizable list, which makes a gateway query the members again.
    const members = await new Members(client).list({ ...call, serializable: own === undefined });
    const voters = members.filter(({ isLearner }) => !isLearner);
    const quorumFault = voterFault(voters.length);
    if (quorumFault !== undefined) return quorumFault;
    const others = voters.filter(({ name }) => name !== own);
    const found = await Promise.all(
      others.map(async ({ memberId, name, clientAddress, health }) => {
        // Use the health from the member list if there is any. A gateway reports it for all
        // members, and a member for its unhealthy peers.
        if (health !== undefined)
          return { name, applied: health.appliedIndex, fault: health.fault };
        if (clientAddress === '')
          return { fault: `member ${name} has not reported a client address` };
        try {
          const status = await new Maintenance(client).status(clientAddress, {
            timeoutMs: answerMsMax,
            ...call,
          });
          if (status.header.memberId !== memberId) {
            const fault = `member ${name} cannot be checked because another member responds at its client address ${clientAddress}; give each member a unique --advertise address`;
            return { fault };
          }
          const reason = status.unhealthy ?? (status.leaderId === null ? 'no_leader' : undefined);
          const fault = reason === undefined ? undefined : describeUnhealthy(reason, name);
          return { name, applied: status.appliedIndex, fault };
        } catch (error) {
          call.signal?.throwIfAborted();
          const advice = (await isUnreachable(client, memberId, call))
            ? `the cluster can't reach it either, so start it, or if it is gone for good, run: lockstep member remove ${name}`
            : `if this persists, check the connection to ${clientAddress}`;
          return { fault: `member ${name} is not responding (${messageOf(error)}); ${advice}` };
        }
      }),
    );
    const fault = found.find((one) => one.fault !== undefined)?.fault;
    if (fault !== undefined) return fault;
    const newest = Math.max(...found.map(({ applied = 0 }) => applied));
    const behind = found.find(({ applied = 0 }) => newest - applied > entriesBehindMax);
    return behind === undefined ? undefined : `member ${behind.name} is lagging behind the others`;
  } catch (error) {
    call.signal?.throwIfAborted();
    return `the cluster is not responding (${messageOf(error)})`;
  }
}

/**
 * Returns whether the connected member has also lost contact with a member, and not just briefly.
 */
async function isUnreachable(
  client: Client,
  memberId: string,
  call: CallOptions,
): Promise<boolean> {
  const status = await new Maintenance(client)
    .status(undefined, { timeoutMs: answerMsMax, ...call })
    .catch(() => undefined);
  return (status?.unreachable ?? []).some(
    (one) => one.memberId === memberId && one.forMs >= unreachableMsMin,
  );
}

/**
 * Returns whether a host that runs a store member is waiting. Otherwise the members need not be
 * checked.
 */
export function isMemberWaiting(fleet: Fleet): boolean {
  return [...fleet.members.values()].some(({ phase }) => phase.kind === 'waiting');
}

/** Caches the result of {@link memberFaultOf}. */
export class MemberHealth {
  readonly #client: Client;
  #last: { readonly at: number; readonly fault: string | undefined } | undefined;

  constructor(client: Client) {
    this.#client = client;
  }

  get fault(): string | undefined {
    return this.#last?.fault;
  }

  /**
   * Returns why no host that runs a store member may go down. Skips the check unless such a host is
   * waiting.
   * @throws the signal's reason.
   */
  async faultFor(fleet: Fleet, signal: AbortSignal): Promise<string | undefined> {
    if (!isMemberWaiting(fleet)) return undefined;
    const at = this.#client.clock.now();
    if (this.#last === undefined || at - this.#last.at >= memberCheckMs) {
      this.#last = { at, fault: await memberFaultOf(this.#client, { signal }) };
    }
    return this.#last.fault;
  }
}
