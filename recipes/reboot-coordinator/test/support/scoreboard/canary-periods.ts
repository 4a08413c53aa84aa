/** Canaries that keep crashing, and healthy ones that take as long. */
import type { Machine } from '../fleet.ts';
import { day, hour, minute, type Scenario, type Scene, second, shortCanary } from './scene.ts';

const period = { canaryForMs: 10 * minute };
const weekly = { windows: ['Sat 02:00-06:00'] };
const weeklyOpensAt = 4 * day + 2 * hour;

/** Fails the checks too briefly to block the update, about every four minutes. */
async function crash(scene: Scene, host: Machine, times: number): Promise<void> {
  for (let count = 0; count < times; count++) {
    host.failChecks('HTTP 500');
    await scene.pass(25 * second);
    host.failChecks(undefined);
    await scene.pass(4 * minute);
  }
}

/** Returns a host that already ran the kernel when it joined. The others then wait for it. */
async function joinedCanary(scene: Scene, policy = period): Promise<Machine> {
  const web = await scene.web(policy);
  const host = scene.join('web-4');
  host.killAgent();
  host.running = 'v2';
  host.habits.installed = 'v2';
  host.startAgent();
  await scene.pass(2 * minute);
  await scene.install('v2', web);
  return host;
}

export const canaryPeriods: Record<string, Scenario> = {
  async 'crashing canary, which then recovers'(scene) {
    const web = await scene.web(shortCanary);
    await scene.install('v2', web, 4 * minute);
    await crash(
      scene,
      web.find(({ running }) => running === 'v2'),
      6,
    );
    await scene.pass(12 * minute);
  },
  async 'crashing canary that nobody waits for'(scene) {
    const [host] = await scene.web(period);
    await scene.install('v2', [host]);
    await crash(scene, host, 12);
  },
  'crashing canary that joined with the kernel': async (scene) =>
    crash(scene, await joinedCanary(scene), 12),
  async 'crashing canary that joined, with deploys'(scene) {
    const host = await joinedCanary(scene);
    for (let deploys = 0; deploys < 3; deploys++) {
      await crash(scene, host, 4);
      host.runs.start({ ms: 3 * second, does() {} });
    }
  },
  // The period is so long that it can't pass while time is skipped.
  async 'crashing canary that joined, after a week'(scene) {
    const host = await joinedCanary(scene, { canaryForMs: 30 * day });
    await crash(scene, host, 2);
    await scene.days(6);
    await crash(scene, host, 1);
    await scene.days(7);
  },
  async 'crashing canary that was booted by hand'(scene) {
    const web = await scene.web(period);
    const [host] = web;
    await scene.switchOff(host, 0);
    await scene.install('v2', [host], minute);
    await scene.switchOn(host, 2 * minute);
    await scene.install('v2', web);
    await crash(scene, host, 12);
  },
  async 'healthy canary that was booted by hand'(scene) {
    const [host, ...others] = await scene.web({ ...period, ...weekly });
    host.need({ needed: 'no' });
    await scene.install('v2', others);
    await scene.days(1);
    host.habits.installed = 'v2';
    host.shutDown(20 * second);
    await scene.pass(15 * minute);
  },
  async 'healthy canary with a weekly window'(scene) {
    const { web, early } = await scene.followers({ ofCanary: weekly });
    await scene.install('v2', [...web, ...early]);
    await scene.skipTo(day + 8 * hour, 5 * minute);
    await scene.skipTo(weeklyOpensAt, 20 * minute);
  },
  async 'healthy canary with a two-day period'(scene) {
    await scene.install('v2', await scene.web({ canaryForMs: 2 * day }));
    await scene.days(1);
    await scene.skipTo(2 * day + hour, 8 * minute);
  },
  async 'healthy canary after a pause'(scene) {
    const web = await scene.web(period);
    await scene.pause({ group: 'web' });
    await scene.install('v2', web);
    await scene.days(1);
    await scene.resume({ group: 'web' });
    await scene.pass(20 * minute);
  },
  async 'healthy chain of canary groups'(scene) {
    const web = await scene.web(shortCanary);
    const first = await scene.group('first');
    const next = await scene.group('next', { canary: 'first', canaryForMs: 30 * minute });
    await scene.set('web', { canary: 'next' });
    await scene.install('v2', [...web, ...first, ...next], 48 * minute);
  },
};
