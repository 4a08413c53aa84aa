/**
 * Runs fleet scenarios on hosts with a real systemd:
 *
 *   npm run containers -- [SCENARIO...] [--package FILE.deb] [--guests N] [--debian 12|13]
 *   npm run kernels -- [SCENARIO...] [--package FILE.deb] [--guests N]
 */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { endWithParent, runInside } from '../chaos/namespaces.ts';
import { debianWithDnf } from './container/dnf-image.ts';
import { codenames, debianForContainers } from './container/image.ts';
import type { Debian } from './debian.ts';
import type { FleetPlan } from './fleet.ts';
import { commandOf, packageOfRelease, packageOfWorkingTree } from './packages.ts';
import { type PlatformName, platforms } from './platforms.ts';
import { play } from './play.ts';
import type { Scenario } from './scenario.ts';
import { scenarios } from './scenarios/all.ts';
import { debianWithKernels } from './vm/kernels.ts';

interface Run {
  readonly scenario: Scenario;
  readonly plan: FleetPlan;
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    package: { type: 'string' },
    // The maximum number of concurrent guests.
    guests: { type: 'string' },
    // By default, containers run each scenario on every supported release.
    debian: { type: 'string' },
    // This program passes the next two options to the process of a scenario.
    inside: { type: 'string' },
    plan: { type: 'string' },
  },
});
// The npm script supplies the first argument.
const [platform, ...names] = positionals as [PlatformName, ...string[]];

function reject(why: string): never {
  console.error(why);
  process.exit(2);
}

function scenarioNamed(name: string): Scenario {
  const all = scenarios[platform].map((scenario) => scenario.name).join(', ');
  const scenario = scenarios[platform].find((candidate) => candidate.name === name);
  return (
    scenario ?? reject(`"npm run ${platform}" has no scenario "${name}"; its scenarios are: ${all}`)
  );
}

function chosenCodenames(): string[] {
  if (values.debian === undefined) return Object.values(codenames);
  if (platform === 'kernels') reject("--debian is for containers; VMs run this machine's release");
  const known = Object.keys(codenames).join(' or ');
  return [codenames[values.debian] ?? reject(`--debian must be ${known}`)];
}

/** Builds the images that the scenarios need on one system. */
async function prepare(chosen: readonly Scenario[], withApt: Debian, underTest: string) {
  const command = await commandOf(underTest);
  const images = new Map<string, string>();
  const runs: Run[] = [];
  for (const scenario of chosen) {
    const installed = await initialPackage(scenario, underTest);
    const debian = scenario.usesDnf ? await debianWithDnf(withApt.codename) : withApt;
    const key = `${debian.root} ${installed}`;
    const image =
      images.get(key) ?? (await platforms[platform].buildImage(debian, { installed, underTest }));
    images.set(key, image);
    runs.push({ scenario, plan: { platform, debian, image, command } });
  }
  return runs;
}

async function initialPackage({ beginsWith }: Scenario, underTest: string) {
  if (beginsWith === 'no package') return undefined;
  return beginsWith === 'the latest release' ? packageOfRelease() : underTest;
}

/**
 * Runs as many scenarios concurrently as the number of guests allows. Returns those that failed.
 */
async function playAll(runs: readonly Run[], guestsMax: number): Promise<Run[]> {
  const rank = ({ scenario }: Run) => scenarios[platform].indexOf(scenario);
  const waiting = runs.toSorted((a, b) => rank(a) - rank(b));
  const running = new Map<Run, Promise<void>>();
  const failed: Run[] = [];
  while (waiting.length > 0 || running.size > 0) {
    const used = [...running.keys()].reduce((sum, { scenario }) => sum + scenario.guests, 0);
    const next = waiting.find(({ scenario }) => used === 0 || used + scenario.guests <= guestsMax);
    if (next === undefined) {
      await Promise.race(running.values());
      continue;
    }
    waiting.splice(waiting.indexOf(next), 1);
    const args = [platform, next.scenario.name, '--plan', JSON.stringify(next.plan)];
    const ended = runInside(args).then((code) => {
      if (code !== 0) failed.push(next);
      running.delete(next);
    });
    running.set(next, ended);
  }
  return failed;
}

async function main(): Promise<boolean> {
  const { guestsPerCore, whyUnavailable } = platforms[platform];
  const chosen =
    names.length === 0
      ? scenarios[platform].filter(({ onlyByName }) => !onlyByName)
      : [...new Set(names)].map(scenarioNamed);
  const releases = chosenCodenames();
  const given = values.package && resolve(process.env.INIT_CWD ?? '', values.package);
  if (given !== undefined && !existsSync(given)) reject(`there is no package "${given}"`);
  const { guests = String(guestsPerCore * availableParallelism()) } = values;
  if (!/^[1-9]\d*$/.test(guests)) reject('--guests must be a positive integer');
  const unavailable =
    whyUnavailable() ?? chosen.map((scenario) => scenario.whyUnavailable?.()).find(Boolean);
  if (unavailable !== undefined) reject(unavailable);
  // `runInside` adds listeners for each scenario.
  process.setMaxListeners(0);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(130));

  const [underTest, systems] = await Promise.all([
    given ?? packageOfWorkingTree(),
    Promise.all(platform === 'kernels' ? [debianWithKernels()] : releases.map(debianForContainers)),
  ]);
  console.log(`testing ${underTest}`);
  const runs = await Promise.all(systems.map((debian) => prepare(chosen, debian, underTest)));
  const failed = await playAll(runs.flat(), Number(guests));
  console.log();
  for (const { scenario, plan } of failed) {
    console.log(`failed on ${plan.debian.codename}: npm run ${platform} -- ${scenario.name}`);
  }
  console.log(`${runs.flat().length - failed.length} passed, ${failed.length} failed`);
  return failed.length === 0;
}

function mainOfScenario(): Promise<boolean> {
  assert.equal(
    values.inside,
    'namespaces',
    'a scenario needs namespaces, but unshare does not work',
  );
  endWithParent();
  return play(scenarioNamed(names[0] ?? ''), JSON.parse(values.plan ?? ''));
}

const hasPassed = await (values.inside === undefined ? main() : mainOfScenario());
// The exit ends the guests and servers. It must wait until a pipe has taken all output.
process.stdout.write('', () => process.exit(hasPassed ? 0 : 1));
