/**
 * Reboots emulated Debian machines into real kernels:
 *
 *   npm run kernels -- [SCENE...] [--package FILE.deb] [--guests N]
 */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { endWithParent, runInside } from '../chaos/namespaces.ts';
import { cachedDebian, newKernelPackage } from './debian.ts';
import type { FleetPlan } from './fleet.ts';
import { buildImage } from './image.ts';
import { commandOf, packageOfRelease, packageOfWorkingTree } from './packages.ts';
import { play } from './play.ts';
import type { Scene } from './scene.ts';
import { scenes } from './scenes/all.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    package: { type: 'string' },
    // The number of guests that run at once. A guest with less than a core runs into timeouts.
    guests: { type: 'string', default: String(availableParallelism()) },
    // This program passes the next two options to the process of a scene.
    inside: { type: 'string' },
    plan: { type: 'string' },
  },
});

function refuse(why: string): never {
  console.error(why);
  process.exit(2);
}

function sceneNamed(name: string): Scene {
  const names = scenes.map((scene) => scene.name).join(', ');
  const scene = scenes.find((candidate) => candidate.name === name);
  return scene ?? refuse(`there is no scene "${name}"; the scenes are: ${names}`);
}

/** Builds the images that the scenes need. */
async function prepare(chosen: readonly Scene[], given?: string): Promise<Map<Scene, FleetPlan>> {
  const debian = await cachedDebian();
  const underTest = given ?? (await packageOfWorkingTree());
  console.log(`testing ${underTest}, from kernel ${debian.kernels.old} to ${debian.kernels.new}`);
  const command = await commandOf(underTest);
  const plans = new Map<Scene, FleetPlan>();
  for (const isReleased of [undefined, true]) {
    const own = chosen.filter(({ beginsWithRelease }) => beginsWithRelease === isReleased);
    if (own.length === 0) continue;
    const installed = isReleased ? await packageOfRelease() : underTest;
    const image = await buildImage(debian, { installed, underTest });
    const updates = join(debian.root, dirname(newKernelPackage));
    for (const scene of own) plans.set(scene, { image, command, updates, kernels: debian.kernels });
  }
  return plans;
}

/** Plays as many scenes at once as the number of guests allows. Returns the scenes that have failed. */
async function playAll(plans: Map<Scene, FleetPlan>, guestsMax: number): Promise<Scene[]> {
  const waiting = scenes.filter((scene) => plans.has(scene));
  const running = new Map<Scene, Promise<void>>();
  const failed: Scene[] = [];
  while (waiting.length > 0 || running.size > 0) {
    const used = [...running.keys()].reduce((sum, { guests }) => sum + guests, 0);
    const next = waiting.find(({ guests }) => used === 0 || used + guests <= guestsMax);
    if (next === undefined) {
      await Promise.race(running.values());
      continue;
    }
    waiting.splice(waiting.indexOf(next), 1);
    const ended = runInside([next.name, '--plan', JSON.stringify(plans.get(next))]).then((code) => {
      if (code !== 0) failed.push(next);
      running.delete(next);
    });
    running.set(next, ended);
  }
  return failed;
}

async function main(): Promise<boolean> {
  const chosen = positionals.length === 0 ? scenes : positionals.map(sceneNamed);
  const given = values.package && resolve(process.env.INIT_CWD ?? '', values.package);
  if (given !== undefined && !existsSync(given)) refuse(`there is no package "${given}"`);
  if (!/^[1-9]\d*$/.test(values.guests ?? '')) refuse('--guests needs a number above 0');
  if (process.getuid?.() !== 0) refuse('only root can build the image and the networks');
  // `runInside` adds listeners for each scene.
  process.setMaxListeners(0);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(130));

  const plans = await prepare(chosen, given);
  const failed = await playAll(plans, Number(values.guests));
  console.log();
  for (const { name } of failed) console.log(`failed; repeat it with: npm run kernels -- ${name}`);
  console.log(`${plans.size - failed.length} passed, ${failed.length} failed`);
  return failed.length === 0;
}

function mainOfScene(): Promise<boolean> {
  assert.equal(values.inside, 'namespaces', 'a scene needs namespaces, but unshare does not work');
  endWithParent();
  return play(sceneNamed(positionals[0] ?? ''), JSON.parse(values.plan ?? ''));
}

const hasPassed = await (values.inside === undefined ? main() : mainOfScene());
// The exit ends the guests and servers. It must wait until a pipe has taken all output.
process.stdout.write('', () => process.exit(hasPassed ? 0 : 1));
