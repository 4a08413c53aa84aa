/**
 * Injects faults into real members and checks the history of all clients:
 *
 *   npm run chaos -- --minutes 10 [--seed N] [--members 3]
 *   npm run chaos -- --gateways --minutes 10 [--seed N] [--overtake]
 *   npm run chaos -- --lock --minutes 10 [--seed N]
 *   npm run chaos -- --check FILE
 */

import { checkRecording } from '../faults/check-recording.ts';
import { readRecording, writeRecording } from '../faults/history-file.ts';
import { chaos } from './chaos.ts';
import { endure } from './gateways/endurance.ts';
import { reportOf } from './gateways/report.ts';
import { chaosWithHotLock } from './hot-lock.ts';
import { endWithParent, type Inside, runInside } from './namespaces.ts';
import { faults, missing } from './nemesis.ts';
import { parse, planOf, UsageError, usage } from './options.ts';
import { slowness, table as tableOf } from './report.ts';
import { findTools, type Tools } from './tools.ts';

async function main(args: readonly string[]): Promise<number> {
  const values = parse(args);
  if (values.help) {
    console.log(usage);
    return 0;
  }
  if (values.check !== undefined) return check(values.check);
  const plan = planOf(values);
  if (values.inside === undefined) {
    // Pass the seed, so that the isolated process does not choose its own.
    return runInside(values.seed === undefined ? [...args, '--seed', String(plan.seed)] : args);
  }
  endWithParent();
  const inside: Inside = values.inside === 'namespaces' ? 'namespaces' : 'group';
  const tools = findTools(inside === 'namespaces');
  if (values.lock) return runLock(plan, tools);
  return values.gateways ? runGateways(plan, values.overtake) : run(plan, tools);
}

async function runLock(plan: ReturnType<typeof planOf>, tools: Tools): Promise<number> {
  console.log(`seed ${plan.seed}: faults for ${plan.seconds} s under a contended lock`);
  const wrong = await chaosWithHotLock({ ...plan, tools, print: console.log });
  for (const what of wrong) console.log(`wrong: ${what}`);
  return wrong.length > 0 ? 1 : 0;
}

async function runGateways(
  { seconds, seed }: ReturnType<typeof planOf>,
  overtakes: boolean,
): Promise<number> {
  const print = (line: string): void => console.log(line);
  print(`seed ${seed}: faults for ${seconds} s on three gateways and the etcd behind them`);
  const { table, wrong } = reportOf(await endure({ seconds, seed, overtakes, print }));
  console.log(`\n${table}\n`);
  for (const what of wrong) console.log(`wrong: ${what}`);
  if (wrong.length > 0) console.log(`seed ${seed} failed`);
  return wrong.length > 0 ? 1 : 0;
}

async function run(plan: ReturnType<typeof planOf>, tools: Tools): Promise<number> {
  const began = performance.now();
  const print = (line: string): void => {
    const at = ((performance.now() - began) / 1_000).toFixed(1);
    console.log(`${at.padStart(6)} s  ${line}`);
  };
  const long = plan.isOnce ? 'each kind once' : `for ${plan.seconds} s`;
  print(`seed ${plan.seed}: faults ${long} on ${plan.members} members`);
  const result = await chaos({ ...plan, tools, print });
  const report = checkRecording(result);
  const takenSeconds = (performance.now() - began) / 1_000;
  console.log(`\n${tableOf(result, tools, report, takenSeconds)}\n`);
  // With --once only one outage is measured, which says little on a busy machine.
  const slow = plan.isOnce ? [] : slowness(result);
  const wrong = [...result.failures, ...report.violations, ...slow, ...missingPackages(tools)];
  const file = plan.file ?? (wrong.length > 0 ? `chaos-history-${plan.seed}.jsonl` : undefined);
  if (file !== undefined) writeRecording(file, result);
  for (const what of wrong) console.log(`wrong: ${what}`);
  if (wrong.length > 0) {
    console.log(
      `seed ${plan.seed} failed; a new run with this seed injects the same faults, but their timing differs`,
    );
  }
  if (file !== undefined) console.log(`check it again with: npm run chaos -- --check ${file}`);
  return wrong.length > 0 ? 1 : 0;
}

/** In CI every fault must run. Returns an error for each missing tool that a package provides. */
function missingPackages(tools: Tools): string[] {
  if (!/^(?!false$)./.test(process.env.CI ?? '')) return [];
  return faults.flatMap((fault) => {
    const why = missing(fault, tools);
    return why?.canBeInstalled === true ? [`${fault.name}: ${why.missing}`] : [];
  });
}

async function check(file: string): Promise<number> {
  const recording = await readRecording(file).catch((error: unknown) => {
    const why = error instanceof Error ? error.message : String(error);
    throw new UsageError(`cannot read a history: ${why}`);
  });
  const report = checkRecording(recording);
  for (const what of report.violations) console.log(`wrong: ${what}`);
  console.log(
    `seed ${recording.seed}: ${report.checked} operations and ${report.watchEvents} watch events checked, ` +
      `${report.lost} of ${report.acknowledged} acknowledged writes lost, ${report.violations.length} violations`,
  );
  return report.violations.length > 0 ? 1 : 0;
}

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  console.error(`${error.message}\n${usage}`);
  process.exitCode = 2;
}
if (process.connected) process.disconnect();
