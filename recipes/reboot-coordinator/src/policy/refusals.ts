import { PolicyError } from './fault.ts';
import type { HostRecord, RefusedMachine } from './records.ts';
import {
  cloneAdvice,
  cloneSilenceMs,
  type HostFacts,
  type Step,
  whyOther,
  without,
} from './slots.ts';

/** With more machines, the oldest is replaced, at most once an hour: each of them tries again every few seconds. */
const machinesMax = 5;
const replaceAfterMs = 3_600_000;

/** Returns the machines that were refused since the agent of the host last started, the newest last. */
export function refusedMachines({
  refused = [],
  refusedAt,
}: HostRecord): readonly RefusedMachine[] {
  return refusedAt !== undefined && refused.at(-1)?.at === refusedAt ? refused : [];
}

/** @param option selects the machine if several were refused. */
export function replacementHint(id: string, option = ''): string {
  return (
    `if it is the host or its replacement: lockstep reboot confirm ${id}${option}; ` +
    `if the host is gone: lockstep reboot decommission ${id}`
  );
}

/** Records the machine that `registered` has refused. Returns undefined if the machine is known already. */
export function refused(
  record: HostRecord,
  { bootedAt, ...facts }: HostFacts,
  at: number,
): Step | undefined {
  const why = whyOther(record, facts, bootedAt);
  const { bootId, credential, hardware } = facts;
  if (why === undefined || bootId === undefined) return undefined;
  const reason = `another machine was refused: ${why}; ${replacementHint(record.id)}`;
  return withRefused(record, { at, why, bootId, credential, hardware }, reason);
}

/** Records a machine whose agent runs at the same time as the agent of the host. */
export function cloned(
  record: HostRecord,
  {
    name,
    ...facts
  }: Pick<RefusedMachine, 'bootId' | 'credential' | 'hardware'> & { readonly name: string },
  at: number,
): Step | undefined {
  const why = `it runs beside ${record.name ?? record.id}`;
  const reason = `the machine ${name} has the id of ${record.name ?? record.id}, and both are alive; on ${name}, ${cloneAdvice}`;
  return withRefused(record, { at, why, ...facts, clone: { name, seenAt: at } }, reason);
}

function withRefused(
  record: HostRecord,
  machine: RefusedMachine,
  reason: string,
): Step | undefined {
  const { at, bootId, clone } = machine;
  const known = refusedMachines(record);
  const same = known.find((one) => isSame(record, one, machine));
  if (same !== undefined) {
    const isDue = clone !== undefined && at >= (same.clone?.seenAt ?? 0) + cloneSilenceMs / 3;
    if (same.bootId === bootId && !isDue) return undefined;
    const again = { clone: same.clone, ...machine, at: same.at };
    return { record: { ...record, refused: known.map((one) => (one === same ? again : one)) } };
  }
  const isFull = known.length >= machinesMax;
  if (isFull && at < (record.refusedAt ?? 0) + replaceAfterMs) return undefined;
  return {
    record: { ...record, refusedAt: at, refused: [...known, machine].slice(-machinesMax) },
    kind: 'id in use twice',
    reason,
  };
}

/** Only the boot distinguishes a copy that has the secret and the hardware of the host. */
function isSame(record: HostRecord, one: RefusedMachine, other: RefusedMachine): boolean {
  if (one.credential !== other.credential || one.hardware !== other.hardware) return false;
  const isCopy = one.credential === record.credential && one.hardware === record.hardware;
  return !isCopy || one.bootId === other.bootId;
}

/**
 * Returns the machine that an operator confirms.
 * @param bootId required if several machines were refused, so that the operator decides which of them is the host.
 * @throws PolicyError when there is no such machine, or more than one.
 */
export function machineToConfirm(record: HostRecord, bootId: string | undefined): RefusedMachine {
  const { id, refusedAt } = record;
  const machines = refusedMachines(record);
  const found = machines.filter((one) => bootId === undefined || one.bootId === bootId);
  const [only] = found;
  if (only !== undefined && found.length === 1) return only;
  if (machines.length > 0) {
    const all = machines.map((one) => `--boot-id ${one.bootId} (${one.why})`).join(', ');
    const fault =
      only === undefined ? `no machine in the boot ${bootId} asks` : 'several machines ask';
    throw new PolicyError(`${fault} to be the host ${id}; choose one of ${all}`);
  }
  if (refusedAt === undefined) {
    throw new PolicyError(
      `no other machine asks to be the host ${id}; start the agent on the machine first, and run this command when the agent was refused`,
    );
  }
  throw new PolicyError(
    `the agent that was refused for the host ${id} is of version 0.1.0, which does not describe its machine; install this version there, or run lockstep reboot decommission ${id}`,
  );
}

/** Makes a refused machine the host, which keeps its slot, its state and its place in the queue. */
export function confirmed(
  record: HostRecord,
  { at: _, why, clone: __, ...machine }: RefusedMachine,
  reason: string,
): Step {
  const kept = without(record, ['credential', 'hardware', 'refusedAt', 'refused']);
  const text = `the machine in the boot ${machine.bootId} (${why})`;
  return {
    record: { ...kept, ...machine },
    kind: 'confirmed',
    reason: reason === '' ? text : `${text}: ${reason}`,
  };
}
