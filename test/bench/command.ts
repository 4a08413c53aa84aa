/** Measures short commands from the start of their process to its end. */
import { spawn } from 'node:child_process';
import { startCluster } from './clusters.ts';
import { comparedSystems } from './compared-systems.ts';
import { lockstep } from './lockstep.ts';
import { markdownTable } from './markdown.ts';
import type { Options } from './options.ts';
import { finished } from './processes.ts';
import { median } from './statistics.ts';

const commands = ['get x', 'put x 1', 'lock x -- true'];
const startsPerRun = 5;

export async function benchCommand(options: Options): Promise<string> {
  const { executable } = options;
  const packaged = executable && { name: 'executable', system: lockstep([]), client: [executable] };
  const systems = [...(await comparedSystems(options)), ...(packaged ? [packaged] : [])];
  const clusters = await Promise.all(
    systems.map(({ system }) => startCluster(system, 1, options.dataRoot)),
  );
  const rows: string[][] = [];
  try {
    for (const command of commands) {
      const lines = systems.map(({ client }, at) => [
        ...[...client, '--endpoints', clusters[at]?.servers[0]?.address ?? ''],
        ...command.split(' '),
      ]);
      const all = [[process.execPath, '-e', ''], ...lines];
      const times = all.map((): number[] => []);
      for (let start = 0; start < options.runs * startsPerRun; start++)
        for (const [at, line] of all.entries()) times[at]?.push(await millisecondsOf(line));
      const [empty = 0, ...others] = times.map(median);
      const cells = others.map((ms) => `${ms.toFixed(0)} (${(ms / empty).toFixed(1)})`);
      rows.push([command, empty.toFixed(0), ...cells]);
    }
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
  const header = ['', 'an empty Node', ...systems.map(({ name }) => name)];
  return `milliseconds per command (and as a multiple of an empty Node)\n${markdownTable(header, rows)}`;
}

async function millisecondsOf([program = '', ...args]: readonly string[]): Promise<number> {
  const startedAt = performance.now();
  const { output, exitCode } = await finished(spawn(program, args));
  if (exitCode !== 0) throw new Error(`${args.join(' ')} exited with code ${exitCode}: ${output}`);
  return performance.now() - startedAt;
}
