import { setTimeout as sleep } from 'node:timers/promises';
import { recordShares } from './cpu-shares.ts';
import { type Driver, startDriver, together } from './driver-process.ts';
import { goLocks, startGoLocks } from './go-locks.ts';
import {
  type Cluster,
  type DriverName,
  type DriverReport,
  type LoadStyle,
  lockStyles,
  protocolOf,
  type Run,
  type Scenario,
} from './model.ts';
import type { Options } from './options.ts';
import { cpuSeconds, machineCpuSeconds, ownCpuSeconds, residentMebibytes } from './processes.ts';
import { driverProfile, profileInto } from './profile.ts';
import { connectionTargets } from './scenarios.ts';
import { keyOf, textOf } from './workload.ts';

/**
 * Kernel threads that write to the disk use less than this; more CPU means that another process is
 * running.
 */
export const otherCoresMax = 0.2;
/** Drivers that are the real client library, so that their CPU use belongs to the result. */
const clientLibraries: readonly DriverName[] = ['mutex', 'released mutex', 'go client'];

/** Runs a scenario once with a new cluster. @throws Error if the result would be invalid. */
export async function measure(
  cluster: Cluster,
  scenario: Scenario,
  style: LoadStyle,
  options: Options,
  scratch: string,
): Promise<Run> {
  if (scenario.operation === 'get') {
    await cluster.fill(
      Array.from({ length: options.keys }, (_, at) => keyOf(at)),
      textOf(scenario.valueBytes),
    );
  }
  const revisionBefore = await cluster.revision();
  const driver = await begin(cluster, scenario, style, options, scratch);
  const isPaced = scenario.rate > 0;
  if (!isPaced) await sleep(options.warmUpSeconds * 1000);
  const before = sample(cluster, driver);
  const planned = isPaced ? options.fewLocksSeconds : options.seconds;
  const pids = { members: cluster.pids, client: driver.pids };
  const readShares = options.shares
    ? await recordShares(pids, planned, scratch)
    : await sleep(planned * 1000, undefined);
  const after = sample(cluster, driver);
  const serverMebibytes = residentMebibytes(cluster.pids);
  const report = await driver.stop({ fromMs: before.atMs, toMs: after.atMs });
  checkRevision(report, (await cluster.revision()) - revisionBefore);
  if (report.operations === 0) throw new Error('no request completed during the measurement');
  const seconds = (after.atMs - before.atMs) / 1000;
  const serverSeconds = after.serverSeconds - before.serverSeconds;
  const driverSeconds = after.driverSeconds - before.driverSeconds;
  const otherCores = Math.max(0, after.otherSeconds - before.otherSeconds) / seconds;
  const { operations, answeredPuts, otherWritesMax, ...latencies } = report;
  return {
    ...latencies,
    operationsPerSecond: operations / seconds,
    serverMicrosPerOperation: (serverSeconds * 1e6) / operations,
    serverCores: serverSeconds / seconds,
    driverCores: driverSeconds / seconds,
    otherCores,
    serverMebibytes,
    isVoid: driverSeconds > serverSeconds && !clientLibraries.includes(style.driver),
    isNoisy: otherCores > otherCoresMax,
    shares: await readShares?.(),
  };
}

async function begin(
  cluster: Cluster,
  scenario: Scenario,
  style: LoadStyle,
  options: Options,
  scratch: string,
): Promise<Driver> {
  const { operation, perConnection, valueBytes, rate, taskMs = 0 } = scenario;
  const endpoints = connectionTargets(scenario, cluster.endpoints);
  if (operation === 'lock') {
    const job = { workers: perConnection, rate, taskMs, isContended: endpoints.length > 1 };
    const program = style.driver === 'go client' ? goLocks() : undefined;
    if (program !== undefined)
      return together(endpoints.map((endpoint) => startGoLocks(program, { endpoint, ...job })));
    const driver = lockStyles.find((each) => each === style.driver);
    if (driver === undefined) throw new Error(`${style.driver} does not support locks`);
    const profiling =
      options.profile && driver === 'mutex' ? profileInto(driverProfile(scratch)) : [];
    const drivers = endpoints.map((endpoint) =>
      startDriver({ kind: 'lock', style: driver, endpoint, ...job }, profiling),
    );
    return together(await Promise.all(drivers));
  }
  const system = style.driver === 'grpc' ? 'etcd' : protocolOf(cluster.system);
  if (operation === 'watch') {
    return startDriver({
      kind: 'watch',
      system,
      writer: cluster.endpoints[0],
      endpoints,
      watchesPerConnection: perConnection,
      putsUnderWay: style.putsUnderWay,
    });
  }
  return startDriver({
    kind: 'load',
    system,
    operation,
    endpoints,
    inFlight: perConnection,
    keys: options.keys,
    valueBytes,
    isNumbered: style.driver === 'numbered',
  });
}

interface Sample {
  readonly atMs: number;
  readonly serverSeconds: number;
  readonly driverSeconds: number;
  readonly otherSeconds: number;
}

function sample(cluster: Cluster, driver: Driver): Sample {
  return {
    atMs: Date.now(),
    serverSeconds: cpuSeconds(cluster.pids),
    driverSeconds: cpuSeconds(driver.pids),
    otherSeconds: machineCpuSeconds() - ownCpuSeconds(),
  };
}

function checkRevision(report: DriverReport, written: number): void {
  const { answeredPuts, otherWritesMax } = report;
  if (written < answeredPuts || written > answeredPuts + otherWritesMax) {
    throw new Error(`${answeredPuts} puts were acknowledged, but the revision rose by ${written}`);
  }
}
