/** Measures what members, a client and a reboot agent do while nothing happens. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Program } from '../support/processes/processes.ts';
import { startCluster } from './clusters.ts';
import { type ComparedSystem, comparedSystems } from './compared-systems.ts';
import { markdownTable } from './markdown.ts';
import type { Options } from './options.ts';
import { type Activity, activityOf, removeDirectory, scratchDirectory } from './processes.ts';
import { median } from './statistics.ts';

/** After a start, V8 collects garbage and compiles the code of the timers. */
const settleMs = 60_000;

interface Result extends Activity {
  readonly who: string;
  readonly name: ComparedSystem['name'];
}

/** Runs all systems at the same time, since they leave the machine nearly idle. */
export async function benchIdle(options: Options): Promise<string> {
  const systems = await comparedSystems(options);
  const runs: Result[][] = [];
  for (let run = 0; run < options.runs; run++) {
    const measured = [idleMembers, idleClients].flatMap((measure) =>
      systems.map((system) => measure(system, options)),
    );
    runs.push((await Promise.all(measured)).flat().sort((a, b) => a.who.localeCompare(b.who)));
  }
  const rows = (runs[0] ?? []).map(({ who, name }, at) => {
    const of = (figure: keyof Activity): string =>
      median(runs.map((run) => run[at]?.[figure] ?? 0)).toFixed(1);
    return [who, name, of('cpuMs'), of('wakeUps'), of('transfers')];
  });
  const header = ['', 'system', 'CPU ms', 'wake-ups', 'reads and writes'];
  return `in one idle second\n${markdownTable(header, rows)}`;
}

async function idleMembers({ name, system }: ComparedSystem, options: Options): Promise<Result[]> {
  const cluster = await startCluster(system, 3, options.dataRoot);
  try {
    return [{ who: 'three members', name, ...(await perSecond(cluster.pids, options)) }];
  } finally {
    await cluster.stop();
  }
}

async function idleClients(
  { name, system, client: [executable, ...start] }: ComparedSystem,
  options: Options,
): Promise<Result[]> {
  const cluster = await startCluster(system, 1, options.dataRoot);
  const state = scratchDirectory(options.dataRoot);
  const { host, port } = cluster.endpoints[0];
  const agent = [
    ...['reboot', 'agent', '--no-member', '--state-dir', state, '--reboot-command', 'true'],
    ...['--group', 'idle', '--source', `file:${join(state, 'needed')}`],
  ];
  const commands = {
    'a client that watches': ['watch', 'key'],
    'a client that holds a lock': ['lock', 'name'],
    ...(name !== 'etcd' && { 'a reboot agent': agent }),
  };
  const measured = Object.entries(commands).map(async ([who, args]) => {
    const words = [...start, ...args, '--endpoints', `${host}:${port}`];
    const program = new Program(words, { executable });
    try {
      return { who, name, ...(await perSecond([program.pid], options)) };
    } catch (cause) {
      throw new Error(program.describe(), { cause });
    } finally {
      program.kill('SIGTERM');
      await program.ended();
    }
  });
  try {
    return await Promise.all(measured);
  } finally {
    await cluster.stop();
    removeDirectory(state);
  }
}

async function perSecond(pids: readonly number[], { seconds }: Options): Promise<Activity> {
  await sleep(settleMs);
  const before = activityOf(pids);
  await sleep(seconds * 1_000);
  const after = activityOf(pids);
  const rate = (figure: keyof Activity): number => (after[figure] - before[figure]) / seconds;
  return { cpuMs: rate('cpuMs'), wakeUps: rate('wakeUps'), transfers: rate('transfers') };
}
