/** The processes of this host, as Linux lists them in /proc. */
import { readdir, readFile } from 'node:fs/promises';
import { pause, systemClock } from '../base/clock.ts';
import { backoffMs } from '../base/durations.ts';

export interface ListedProcess {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  /** In clock ticks since the boot. */
  readonly startedAt: number;
  /** Whether the process ignores SIGINT, as a shell script's background processes do. */
  readonly ignoresCtrlC: boolean;
}

const sigintBit = 2;
const openFilesMax = 64;
const pollMsFirst = 10;
const pollMsMax = 50;
/**
 * How long to wait for a process to exit after SIGKILL. One in uninterruptible sleep may never do
 * so.
 */
export const killedMsMax = 1_000;

/**
 * Lists the running processes, or returns undefined if that is impossible. Omits zombies, which in
 * a container may never be reaped.
 */
export async function livingProcesses(): Promise<readonly ListedProcess[] | undefined> {
  if ((await ownProcess()) === undefined) return undefined;
  try {
    const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
    const all: (ListedProcess | undefined)[] = [];
    while (pids.length > 0)
      all.push(...(await Promise.all(pids.splice(0, openFilesMax).map(livingProcess))));
    return all.filter((one) => one !== undefined);
  } catch {
    return undefined;
  }
}

/**
 * Returns this process's entry, or undefined if /proc is missing or belongs to another PID
 * namespace.
 */
export async function ownProcess(): Promise<ListedProcess | undefined> {
  const own = await livingProcess('self').catch(() => undefined);
  return own?.pid === process.pid ? own : undefined;
}

/** @param name a process ID, or `self`. */
export async function livingProcess(name: string): Promise<ListedProcess | undefined> {
  const stat = await readProcFile(name, 'stat');
  // Format: pid (name) state parent group session ... The name may contain parentheses and spaces.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const at = (index: number): number => Number(fields[index]);
  const threads = at(17);
  if (stat === '' || ((fields[0] === 'Z' || fields[0] === 'X') && threads <= 1)) return undefined;
  const pid = Number.parseInt(stat, 10);
  const ignoresCtrlC = (at(30) & sigintBit) !== 0;
  return { pid, parent: at(1), group: at(2), session: at(3), startedAt: at(19), ignoresCtrlC };
}

/** Returns whether a process was started with this `NAME=value` in its environment. */
export async function hasVariable({ pid }: ListedProcess, variable: string): Promise<boolean> {
  return (await readProcFile(String(pid), 'environ')).split('\0').includes(variable);
}

/** Returns an empty string if the process has exited or is hidden from this user. */
function readProcFile(name: string, file: string): Promise<string> {
  return readFile(`/proc/${name}/${file}`, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (['ENOENT', 'ESRCH', 'EACCES', 'EPERM'].includes(error.code ?? '')) return '';
    throw error;
  });
}

/** Sends a signal to a process, or with a negative id to a group. Zombies accept signals too. */
export function sendSignal(id: number, signal: NodeJS.Signals | 0): 'sent' | 'gone' | 'refused' {
  try {
    process.kill(id, signal);
    return 'sent';
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH' ? 'gone' : 'refused';
  }
}

/**
 * Resolves to true once `isAlive` returns false, or to false after `withinMs`, however slow each
 * check is. Polls, because the kernel only reports the exit of direct children.
 */
export async function untilGone(
  isAlive: () => Promise<boolean>,
  withinMs: number,
): Promise<boolean> {
  const over = new AbortController();
  const poll = async (): Promise<boolean> => {
    for (let looks = 0; !over.signal.aborted && (await isAlive()); looks++)
      await pause(systemClock, backoffMs(looks, pollMsFirst, pollMsMax), over.signal);
    return true;
  };
  const late = pause(systemClock, withinMs, over.signal).then(() => false);
  return Promise.race([poll(), late]).finally(() => over.abort());
}
