import { PolicyError } from '../policy-error.ts';
import type { RegisteredHost } from '../records/host-phases.ts';
import type { RefusedMachine } from '../records/record-types.ts';
import { cloneAdvice, cloneSilenceMs, type HostFacts, whyOtherMachine } from './registration.ts';
import type { Step } from './step.ts';

/**
 * The maximum number of rejected machines in a host's record. Beyond it, the oldest is replaced,
 * but at most once an hour because each one retries every few seconds.
 */
const machinesMax = 5;
const replaceAfterMs = 3_600_000;

/**
 * Returns the machines that were refused since the agent of the host last started, the newest last.
 */
export function refusedMachines({
  refused = [],
  refusedAt,
}: Pick<RegisteredHost, 'refused' | 'refusedAt'>): readonly RefusedMachine[] {
  return refusedAt !== undefined && refused.at(-1)?.at === refusedAt ? refused : [];
}

/**
 * Returns the commands that resolve a conflict over a host ID.
 * @param option selects the machine if several were rejected.
 */
export function replacementHint(id: string, option = ''): string {
  return (
    'if it is the host or its replacement, run: lockstep reboot ' +
    `confirm ${id}${option}; if the host is gone, run: lockstep reboot ` +
    `decommission ${id}`
  );
}

/** Records a machine that `registerHost` has rejected. Returns undefined if it is already known. */
export function recordRefusal(
  host: RegisteredHost,
  { bootedAt, ...facts }: HostFacts,
  at: number,
): Step | undefined {
  const why = whyOtherMachine(host, facts, bootedAt);
  const { bootId, credential, hardware } = facts;
  if (why === undefined || bootId === undefined) return undefined;
  const reason = `another machine with the same ID was rejected: ${why}; ${replacementHint(host.id)}`;
  return withRefused(host, { at, why, bootId, credential, hardware }, reason);
}

/** Records a machine whose agent runs at the same time as the agent of the host. */
export function recordClone(
  host: RegisteredHost,
  {
    name,
    ...facts
  }: Pick<RefusedMachine, 'bootId' | 'credential' | 'hardware'> & { readonly name: string },
  at: number,
): Step | undefined {
  const why = `it is running alongside ${host.name ?? host.id}`;
  const reason = `machine ${name} has the same ID as ${host.name ?? host.id}, and both are running; on ${name}, ${cloneAdvice}`;
  return withRefused(host, { at, why, ...facts, clone: { name, seenAt: at } }, reason);
}

function withRefused(
  host: RegisteredHost,
  machine: RefusedMachine,
  reason: string,
): Step | undefined {
  const { at, bootId, clone } = machine;
  const known = refusedMachines(host);
  const same = known.find((one) => isSameMachine(host, one, machine));
  if (same !== undefined) {
    const isDue = clone !== undefined && at >= (same.clone?.seenAt ?? 0) + cloneSilenceMs / 3;
    if (same.bootId === bootId && !isDue) return undefined;
    const again = { clone: same.clone, ...machine, at: same.at };
    return { host: { ...host, refused: known.map((one) => (one === same ? again : one)) } };
  }
  const isFull = known.length >= machinesMax;
  if (isFull && at < (host.refusedAt ?? 0) + replaceAfterMs) return undefined;
  return {
    host: { ...host, refusedAt: at, refused: [...known, machine].slice(-machinesMax) },
    kind: 'id in use twice',
    reason,
  };
}

/**
 * Returns whether two rejections are of the same machine. Copies with the host's secret and
 * hardware ID can only be told apart by their boot IDs.
 */
function isSameMachine(host: RegisteredHost, one: RefusedMachine, other: RefusedMachine): boolean {
  if (one.credential !== other.credential || one.hardware !== other.hardware) return false;
  const isCopy = one.credential === host.credential && one.hardware === host.hardware;
  return !isCopy || one.bootId === other.bootId;
}

/**
 * Returns the machine that an operator confirms.
 * @param bootId required if several machines were refused, so that the operator decides which of
 * them is the host.
 * @throws PolicyError when there is no such machine, or more than one.
 */
export function machineToConfirm(host: RegisteredHost, bootId: string | undefined): RefusedMachine {
  const { id, refusedAt } = host;
  const machines = refusedMachines(host);
  const found = machines.filter((one) => bootId === undefined || one.bootId === bootId);
  const [only] = found;
  if (only !== undefined && found.length === 1) return only;
  if (machines.length > 0) {
    const all = machines.map((one) => `--boot-id ${one.bootId} (${one.why})`).join(', ');
    const fault =
      only === undefined ? `no machine with boot ID ${bootId} claims` : 'several machines claim';
    throw new PolicyError(`${fault} to be host ${id}; choose one of ${all}`);
  }
  if (refusedAt === undefined) {
    throw new PolicyError(
      `no other machine claims to be host ${id}; start the agent on the new machine first, and run this command after it has been rejected`,
    );
  }
  throw new PolicyError(
    `the machine that was rejected for host ${id} was not recorded; restart its agent, or run: lockstep reboot decommission ${id}`,
  );
}

/** Makes a refused machine the host, which keeps its slot, its state and its place in the queue. */
export function confirmMachine(
  host: RegisteredHost,
  { at: _, why, clone: __, ...machine }: RefusedMachine,
  reason: string,
): Step {
  const { credential, hardware, refusedAt, refused, ...kept } = host;
  const text = `the machine with boot ID ${machine.bootId} (${why})`;
  return {
    host: { ...kept, ...machine },
    kind: 'confirmed',
    reason: reason === '' ? text : `${text}: ${reason}`,
  };
}
