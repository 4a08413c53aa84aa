/** Queries the host's systemd. */

import { namesText } from './format-text.ts';
import { hasPath } from './host-files.ts';
import { failureOf, isOnPath, runProgram } from './shell-command.ts';

export interface SystemContext {
  /** The root directory for reading system files. */
  readonly root: string;
  readonly env: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
}

export type QueryContext = Omit<SystemContext, 'root'>;

/** A program's output, or why it failed. */
export type QueryResult<Value> = { readonly value: Value } | { readonly fault: string };

export type Unit = Readonly<Record<string, string | undefined>>;

/**
 * The timeout for systemd's tools. It exceeds D-Bus's own 25 s timeout, which gives a more useful
 * error.
 */
const timeoutMs = 30_000;
const outputBytesMax = 4 * 1024 * 1024;

/**
 * Returns whether the host runs systemd and its tools are available, which they may not be in a
 * container.
 */
export async function hasSystemd({ root, env }: Omit<SystemContext, 'signal'>): Promise<boolean> {
  return (await hasPath(root, '/run/systemd/system')) && (await isOnPath('systemctl', env));
}

/** Runs a systemd tool and returns its full output, without colors or truncated columns. */
export async function querySystemd(
  words: readonly string[],
  { env, signal }: QueryContext,
): Promise<QueryResult<string>> {
  const plain = { ...env, LC_ALL: 'C', SYSTEMD_COLORS: '0', SYSTEMD_PAGER: '', COLUMNS: '2000' };
  const end = await runProgram(words, { env: plain, signal, timeoutMs, outputBytesMax });
  if (end.code === 0) return { value: end.output };
  return { fault: `${words.slice(0, 2).join(' ')}: ${failureOf(end)}` };
}

/** Returns properties of the units with these names or patterns. */
export async function showUnits(
  names: readonly string[],
  properties: readonly string[],
  context: QueryContext,
): Promise<QueryResult<readonly Unit[]>> {
  const words = ['systemctl', 'show', `--property=${properties.join()}`, '--', ...names];
  const shown = await querySystemd(words, context);
  if ('fault' in shown) return shown;
  const blocks = shown.value.split('\n\n').filter((block) => block.trim() !== '');
  const unitIn = (block: string): Unit =>
    Object.fromEntries([...block.matchAll(/^(\w+)=(.*)$/gm)].map(([, ...property]) => property));
  return { value: blocks.map(unitIn) };
}

/** The boot is complete once systemd has reached these targets or given up on them. */
const bootTargets = ['multi-user.target', 'boot-complete.target'];

/** Returns why the boot does not count as finished; undefined if it has finished. */
export async function whyBooting(context: SystemContext): Promise<string | undefined> {
  const listed = await querySystemd(['systemctl', 'list-jobs', '--no-legend', '--full'], context);
  if ('fault' in listed)
    return `cannot determine whether the host has finished booting: ${listed.fault}`;
  const jobs = [...listed.value.matchAll(/^\s*\d+\s+(\S+)\s+start\s+(\w+)/gm)].map(
    ([, unit = '', state]) => ({ unit, state }),
  );
  const target = jobs.find(({ unit }) => bootTargets.includes(unit));
  if (target === undefined) return undefined;
  const running = jobs.filter(({ state }) => state === 'running').map(({ unit }) => unit);
  return `the host is still booting: systemd is starting ${namesText(running) || target.unit}`;
}

/**
 * Returns whether systemd can be queried. `systemctl` ignores commands if it thinks it is in a
 * chroot.
 */
export async function reachesSystemd(context: SystemContext): Promise<boolean> {
  return (await hasSystemd(context)) && !/^offline$/m.test(await systemState(context));
}

/** Returns whether the host is shutting down. Assumes so if systemd doesn't respond. */
export async function isStopping(context: SystemContext): Promise<boolean> {
  return !/^(running|degraded|starting)$/m.test(await systemState(context));
}

async function systemState({ env, signal }: SystemContext): Promise<string> {
  const { output } = await runProgram(['systemctl', 'is-system-running'], {
    env,
    signal,
    timeoutMs: 5_000,
  });
  return output;
}
