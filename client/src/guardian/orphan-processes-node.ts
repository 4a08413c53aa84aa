/**
 * Verifies that a holder and its work have ended. A closed pipe isn't enough, since it also closes
 * when just a thread exits.
 */
import {
  hasVariable,
  type ListedProcess,
  livingProcesses,
  sendSignal,
} from '../runtime/process-table-node.ts';
import type { Instructions, Workload } from './instructions-node.ts';

/** Finds a command whose holder died before reporting its PID. */
export async function locateCommand({ work, holder }: Instructions): Promise<Workload> {
  if (work.kind !== 'starting command') return work;
  const first = await oldestWithVariable(work.variable, (await processesSince(holder)) ?? []);
  return first ? { kind: 'command', variable: work.variable, pid: first.session } : work;
}

/**
 * Kills a command's remaining processes. Describes what may still be running, or returns undefined.
 */
export async function killWorkload(instructions: Instructions): Promise<string | undefined> {
  const { pids, holder, work } = instructions;
  const group = work.kind === 'command' ? sendSignal(-work.pid, 'SIGKILL') : 'gone';
  const all = await processesSince(holder);
  const survivor = all && (await findSurvivor(instructions, all));
  if (survivor !== undefined) return `its process ${survivor.pid}`;
  // Only the process list can distinguish a zombie from a live process.
  const mayBeAlive = (answer: typeof group): boolean =>
    answer === 'refused' || (answer === 'sent' && all === undefined);
  if (work.kind === 'starting command' || mayBeAlive(group)) return 'its command';
  const isListed = all?.some(({ pid }) => pid === pids.holder);
  return isListed || mayBeAlive(sendSignal(pids.holder, 0)) ? 'the process itself' : undefined;
}

async function processesSince(
  holder: Instructions['holder'],
): Promise<ListedProcess[] | undefined> {
  const since = holder?.startedAt ?? 0;
  return (await livingProcesses())?.filter(({ startedAt }) => startedAt >= since);
}

async function findSurvivor(
  { pids, holder, work }: Instructions,
  all: readonly ListedProcess[],
): Promise<ListedProcess | undefined> {
  if (work.kind === 'children') {
    // Look for the holder's orphans, which have been adopted by the same process as the guardian.
    // Match by Unix session, since some, such as `timeout`, leave the process group. Nothing is
    // killed, because unrelated processes may share that session.
    const adopter = all.find(({ pid }) => pid === pids.guardian)?.parent;
    return all.find(({ session, parent }) => session === holder?.session && parent === adopter);
  }
  if (work.kind !== 'command') return undefined;
  const left = all.filter(({ session }) => session === work.pid);
  for (const { pid } of left) sendSignal(pid, 'SIGKILL');
  // Report, but don't kill, a descendant that started its own Unix session. It may be a daemon or
  // an installer.
  return left[0] ?? oldestWithVariable(work.variable, all);
}

async function oldestWithVariable(
  variable: string,
  all: readonly ListedProcess[],
): Promise<ListedProcess | undefined> {
  for (const one of all.toSorted((a, b) => a.startedAt - b.startedAt || a.pid - b.pid))
    if (await hasVariable(one, variable)) return one;
  return undefined;
}
