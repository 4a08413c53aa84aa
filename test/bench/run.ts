/** The benchmark: `npm run bench -- --help`. See README.md. */

import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { arch, cpus, release, tmpdir } from 'node:os';
import { join } from 'node:path';
import { type System, startCluster } from './clusters.ts';
import { benchCommand } from './command.ts';
import { comparedCommand } from './compared-release.ts';
import { delayProgram } from './delay-proxy.ts';
import { etcd } from './etcd.ts';
import { benchFailover, benchFrozen } from './failover.ts';
import { benchFanOut } from './fan-out/bench.ts';
import { asOneCluster, startWithGateway } from './gateway.ts';
import { goLocks } from './go-locks.ts';
import { benchIdle } from './idle.ts';
import { benchLocks } from './locks/bench.ts';
import { lockstep } from './lockstep.ts';
import { formatRatios, formatShares } from './markdown.ts';
import { measure } from './measure.ts';
import type { Cluster, DriverName, MeasuredSystem, Row, Run, Scenario } from './model.ts';
import { benchOpenLoop, formatSweep } from './open-loop/bench.ts';
import { isMeasured, type Options, type Part, parseOptions, usage } from './options.ts';
import { formatPairs } from './pairs.ts';
import { cleanUp, isMemoryFileSystem, removeDirectory, scratchDirectory } from './processes.ts';
import { driverProfile, formatProfiles, profileInto } from './profile.ts';
import { describe, planScenarios } from './scenarios.ts';
import { formatTable, summarize } from './table.ts';
import { benchWide } from './wide/bench.ts';

/** The parts that print a table of their own. */
const tableParts: Partial<Record<Part, (options: Options) => Promise<string>>> = {
  'fan-out': benchFanOut,
  failover: benchFailover,
  frozen: benchFrozen,
  idle: benchIdle,
  command: benchCommand,
  wide: benchWide,
};

/** Returns the version of a program. Exits if the program is missing. */
function versionOf(program: string, debianPackage: string): string {
  const { status, stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' });
  if (status === 0) return stdout.split('\n')[0] ?? '';
  console.error(
    `bench: ${program} is not installed; on Debian run: apt-get install ${debianPackage}`,
  );
  process.exit(1);
}

function describeMachine(options: Options): string {
  const { systems } = options;
  const hasEtcd = systems.includes('etcd') || systems.includes('gateway');
  const tools = hasEtcd ? [versionOf(options.etcd, 'etcd-server')] : [];
  const machine = `${cpus().length} x ${cpus()[0]?.model.trim()}, Linux ${release()} ${arch()}`;
  return [machine, `Node ${process.version}`, ...tools].join('; ');
}

function planRows(scenario: Scenario, options: Options): Row[] {
  const plan = (system: MeasuredSystem, driver: DriverName, putsUnderWay = 0): Row => ({
    scenario,
    system,
    load: { driver, putsUnderWay },
    runs: [],
    failures: [],
  });
  const rows: Row[] = [];
  if (scenario.roundTripMs > 0 && delayProgram() === undefined) return rows;
  if (scenario.operation === 'lock') {
    const hasGo = options.systems.includes('etcd') && goLocks() !== undefined;
    // With etcd's lock service, the workers of a process would share one place in the queue.
    if (hasGo || scenario.connections === 1)
      rows.push(plan('etcd', hasGo ? 'go client' : 'v3lock'));
    rows.push(plan('lockstep', 'mutex'), plan('released', 'released mutex'));
  } else if (scenario.operation === 'watch') {
    for (const puts of options.putsUnderWay) {
      rows.push(plan('etcd', 'frames', puts), plan('lockstep', 'frames', puts));
      rows.push(plan('released', 'frames', puts));
      rows.push(plan('lockstep', 'grpc', puts), plan('gateway', 'frames', puts));
    }
  } else {
    rows.push(plan('etcd', 'frames'), plan('lockstep', 'frames'));
    rows.push(plan('released', 'frames'), plan('gateway', 'frames'));
    if (scenario.operation === 'put') rows.push(plan('gateway', 'numbered'));
  }
  return rows.filter(({ system }) => isMeasured(system, options));
}

/** @param nodeArguments for the processes of the members or the gateway. */
async function startMeasured(
  { system, scenario: { members, tls, roundTripMs, diskMs } }: Row,
  { etcd: program, dataRoot }: Options,
  nodeArguments: string[],
): Promise<Cluster> {
  if (system === 'gateway') {
    const made = { withTls: tls, nodeArguments };
    return asOneCluster(await startWithGateway(etcd(program), members, dataRoot, made));
  }
  const command = system === 'released' ? await comparedCommand() : undefined;
  const systems: Readonly<Record<typeof system, System>> = {
    etcd: etcd(program),
    lockstep: lockstep(nodeArguments),
    released: lockstep(nodeArguments, command),
  };
  return startCluster(systems[system], members, dataRoot, { tls, roundTripMs, diskMs });
}

async function runOnce(row: Row, options: Options): Promise<Run> {
  const scratch = scratchDirectory(tmpdir());
  const profiled = options.profile && ['lockstep', 'released', 'gateway'].includes(row.system);
  const profile = join(scratch, 'profile');
  const cluster = await startMeasured(row, options, profiled ? profileInto(profile) : []);
  let run: Run;
  try {
    run = await measure(cluster, row.scenario, row.load, options, scratch);
  } finally {
    await cluster.stop();
  }
  if (profiled) {
    console.error(formatProfiles(profile));
    if (row.load.driver === 'mutex')
      console.error(`driver:\n${formatProfiles(driverProfile(scratch))}`);
  }
  removeDirectory(scratch);
  return run;
}

async function addRun(row: Row, turn: number, options: Options): Promise<void> {
  const { scenario, system, load } = row;
  const title = `${scenario.members} member(s), ${describe(scenario)}, ${system} (${load.driver}), run ${turn}`;
  try {
    const run = await runOnce(row, options);
    row.runs.push(run);
    const note = (run.isVoid ? ' VOID' : '') + (run.isNoisy ? ' NOISY' : '');
    console.error(`${title}: ${Math.round(run.operationsPerSecond)} ops/s${note}`);
  } catch (error) {
    row.failures.push(String(error));
    console.error(`${title}: FAILED: ${String(error)}`);
  }
}

/**
 * Runs a scenario with all systems: in turn, or at the same time if its load leaves the machine
 * nearly idle.
 */
async function runScenario(scenario: Scenario, options: Options): Promise<Row[]> {
  const rows = planRows(scenario, options);
  for (let turn = 1; turn <= options.runs; turn++) {
    // Alternates the order, so that no system always runs first.
    const order = turn % 2 === 1 ? rows : rows.toReversed();
    if (scenario.rate > 0) await Promise.all(rows.map((row) => addRun(row, turn, options)));
    else for (const row of order) await addRun(row, turn, options);
  }
  return rows;
}

async function main(): Promise<void> {
  const options = parseOptions(process.argv.slice(2));
  if (options.help) {
    console.log(usage);
    return;
  }
  const machine = describeMachine(options);
  if (isMemoryFileSystem(options.dataRoot)) {
    throw new Error(
      `${options.dataRoot} is in memory, where fsync costs nothing; choose a directory on a disk with --data-root`,
    );
  }
  const rows: Row[] = [];
  for (const scenario of planScenarios(options))
    rows.push(...(await runScenario(scenario, options)));
  const locks = await benchLocks(options);
  const sweeps = await benchOpenLoop(options);
  const failures = [locks, ...sweeps].flatMap((part) => part.failures);
  const tables = [formatPairs(rows), locks.text, ...sweeps.map(formatSweep)];
  for (const part of options.profile ? [] : options.parts)
    tables.push((await tableParts[part]?.(options)) ?? '');
  const summaries = summarize(rows);
  console.log(machine);
  const { keys, runs, seconds, warmUpSeconds } = options;
  console.log(
    `${keys} keys of 16 bytes, values of 256 bytes; median of ${runs} run(s) of ${seconds} s after ` +
      `${warmUpSeconds} s of warm-up; 1st: from the first request to a new cluster`,
  );
  if (rows.length > 0) console.log(formatTable(summaries));
  if (summaries.some(({ ratio }) => ratio !== undefined)) {
    console.log(
      `\nspeed divided by etcd's, and the memory of all members\n${formatRatios(summaries)}`,
    );
  }
  if (options.shares) console.log(`\nCPU time per operation\n${formatShares(rows)}`);
  for (const table of tables) if (table !== '') console.log(`\n${table}`);
  for (const failure of failures) console.error(`FAILED: ${failure}`);
  if (locks.isNoisy || rows.some((row) => row.runs.some((run) => run.isNoisy))) {
    console.log('NOISY: other processes used this machine, so the results are unreliable.');
  }
  if (options.json !== undefined) {
    writeFileSync(
      options.json,
      `${JSON.stringify({ machine, options, summaries, locks, sweeps }, null, 2)}\n`,
    );
  }
  if (failures.length > 0 || rows.some((row) => row.failures.length > 0)) process.exitCode = 1;
}

process.once('exit', cleanUp);
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.once(signal, () => process.exit(1));
}
main().catch((error: unknown) => {
  console.error(`bench: ${error instanceof Error ? error.message : String(error)}`);
  process.exit(1);
});
