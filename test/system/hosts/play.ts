/** Plays one scenario, in a process that has its own namespaces. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Fleet, type FleetPlan } from './fleet.ts';
import type { Scenario } from './scenario.ts';

/** The limits of single waits grow with the load of the machine. This limit does not. */
const minutesMax = 60;

/** Returns whether the scenario has passed. */
export async function play(scenario: Scenario, plan: FleetPlan): Promise<boolean> {
  const print = (line: string): void => {
    const seconds = String(Math.round(process.uptime())).padStart(4);
    console.log(
      `${scenario.name.padEnd(16)} ${plan.debian.codename.padEnd(8)} ${seconds} s  ${line}`,
    );
  };
  const fleet = new Fleet(plan, print);
  const printRequests = () =>
    print(`${fleet.requests.count} requests, ${fleet.requests.failures.length} failed`);
  print(scenario.title);
  try {
    const played = fleet.start(scenario).then(() => scenario.play(fleet));
    await Promise.race([played, timeIsOver()]);
    printRequests();
    print('passed');
    return true;
  } catch (error) {
    printRequests();
    console.log(await fleet.describe().catch(String));
    print(`FAILED: ${error instanceof Error ? error.stack : error}`);
    return false;
  }
}

async function timeIsOver(): Promise<never> {
  await sleep(minutesMax * 60_000);
  throw new Error(`the scenario has not ended within ${minutesMax} minutes`);
}
