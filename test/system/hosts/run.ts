/**
 * Runs fleet scenes on hosts with a real systemd:
 *
 *   npm run containers -- [SCENE...] [--package FILE.deb] [--guests N] [--debian 12|13]
 *   npm run kernels -- [SCENE...] [--package FILE.deb] [--guests N]
 */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { endWithParent, runInside } from '../chaos/namespaces.ts';
import { codenames, debianForContainers } from './container/image.ts';
import type { Debian } from './debian.ts';
import type { FleetPlan } from './fleet.ts';
import { commandOf, packageOfRelease, packageOfWorkingTree } from './packages.ts';
import { type PlatformName, platforms } from './platforms.ts';
import { play } from './play.ts';
import type { Scene } from './scene.ts';
import { scenes } from './scenes/all.ts';
import { debianWithKernels } from './vm/kernels.ts';

interface Run {
  readonly scene: Scene;
  readonly plan: FleetPlan;
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    package: { type: 'string' },
    // The maximum number of concurrent guests.
    guests: { type: 'string' },
    // By default, containers run each scene on every supported release.
    debian: { type: 'string' },
    // This program passes the next two options to the process of a scene.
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

function sceneNamed(name: string): Scene {
  const all = scenes[platform].map((scene) => scene.name).join(', ');
  const scene = scenes[platform].find((candidate) => candidate.name === name);
  return scene ?? reject(`"npm run ${platform}" has no scene "${name}"; its scenes are: ${all}`);
}

function chosenCodenames(): string[] {
  if (values.debian === undefined) return Object.values(codenames);
  if (platform === 'kernels') reject("--debian is for containers; VMs run this machine's release");
  const known = Object.keys(codenames).join(' or ');
  return [codenames[values.debian] ?? reject(`--debian must be ${known}`)];
}

/** Builds the images that the scenes need on one system. */
async function prepare(chosen: readonly Scene[], debian: Debian, underTest: string) {
  const command = await commandOf(underTest);
  const images = new Map<string | undefined, string>();
  const runs: Run[] = [];
  for (const scene of chosen) {
    const installed = await initialPackage(scene, underTest);
    const image =
      images.get(installed) ??
      (await platforms[platform].buildImage(debian, { installed, underTest }));
    images.set(installed, image);
    runs.push({ scene, plan: { platform, debian, image, command } });
  }
  return runs;
}

async function initialPackage({ beginsWith }: Scene, underTest: string) {
  if (beginsWith === 'no package') return undefined;
  return beginsWith === 'a release' ? packageOfRelease() : underTest;
}

/** Runs as many scenes concurrently as the number of guests allows. Returns those that failed. */
async function playAll(runs: readonly Run[], guestsMax: number): Promise<Run[]> {
  const rank = ({ scene }: Run) => scenes[platform].indexOf(scene);
  const waiting = runs.toSorted((a, b) => rank(a) - rank(b));
  const running = new Map<Run, Promise<void>>();
  const failed: Run[] = [];
  while (waiting.length > 0 || running.size > 0) {
    const used = [...running.keys()].reduce((sum, { scene }) => sum + scene.guests, 0);
    const next = waiting.find(({ scene }) => used === 0 || used + scene.guests <= guestsMax);
    if (next === undefined) {
      await Promise.race(running.values());
      continue;
    }
    waiting.splice(waiting.indexOf(next), 1);
    const args = [platform, next.scene.name, '--plan', JSON.stringify(next.plan)];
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
  const chosen = names.length === 0 ? scenes[platform] : [...new Set(names)].map(sceneNamed);
  const releases = chosenCodenames();
  const given = values.package && resolve(process.env.INIT_CWD ?? '', values.package);
  if (given !== undefined && !existsSync(given)) reject(`there is no package "${given}"`);
  const { guests = String(guestsPerCore * availableParallelism()) } = values;
  if (!/^[1-9]\d*$/.test(guests)) reject('--guests must be a positive integer');
  const unavailable = whyUnavailable();
  if (unavailable !== undefined) reject(unavailable);
  // `runInside` adds listeners for each scene.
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
  for (const { scene, plan } of failed) {
    console.log(`failed on ${plan.debian.codename}: npm run ${platform} -- ${scene.name}`);
  }
  console.log(`${runs.flat().length - failed.length} passed, ${failed.length} failed`);
  return failed.length === 0;
}

function mainOfScene(): Promise<boolean> {
  assert.equal(values.inside, 'namespaces', 'a scene needs namespaces, but unshare does not work');
  endWithParent();
  return play(sceneNamed(names[0] ?? ''), JSON.parse(values.plan ?? ''));
}

const hasPassed = await (values.inside === undefined ? main() : mainOfScene());
// The exit ends the guests and servers. It must wait until a pipe has taken all output.
process.stdout.write('', () => process.exit(hasPassed ? 0 : 1));
