/** Canary groups that get a kernel late, or never. */
import type { Machine } from '../fleet.ts';
import {
  hour,
  minute,
  monthly,
  monthlyOpensAt,
  type Scenario,
  type Scene,
  second,
} from './scene.ts';

type Groups = Record<'web' | 'early', Machine[]>;

function lateBy(ms: number): Scenario {
  return async (scene) => {
    const { web, early } = await scene.followers();
    await scene.install('v2', web);
    await scene.skipTo(ms, 4 * minute);
    await scene.install('v2', early, 18 * minute);
  };
}

/** Visits three days, in which only the followers have the kernel. `step` precedes each visit. */
function never(
  step?: (scene: Scene, hours: number, groups: Groups) => unknown,
  size = 1,
): Scenario {
  return async (scene) => {
    const groups = await scene.followers({ size });
    await scene.install('v2', groups.web, 4 * minute);
    for (const hours of [12, 24, 35, 37, 48, 72]) {
      await step?.(scene, hours, groups);
      await scene.hours(hours);
    }
  };
}

async function addHost(scene: Scene, id: string, kernel: string): Promise<void> {
  const host = scene.join(id);
  await scene.pass(2 * minute);
  await scene.install(kernel, [host]);
}

function after(before: (scene: Scene, groups: Groups) => Promise<unknown>): Scenario {
  return async (scene) => {
    const groups = await scene.followers();
    await before(scene, groups);
    await scene.install('v2', groups.web, 8 * minute);
    await scene.hours(12, 37);
  };
}

/** The followers install their own updates, and get an ordinary package at each of these hours. */
function installing(...hours: readonly number[]): Scenario {
  return async (scene) => {
    await scene.site.addGroup('early', 1, { canary: 'early', canaryForMs: minute });
    const web = await scene.site.addGroup('web', 2, { canary: 'early', canaryForMs: minute });
    for (const server of web) server.offer('linux', 'v2');
    await scene.pass(12 * minute);
    for (const count of hours) {
      await scene.hours(count);
      scene.site.release('curl', String(count));
      await scene.pass(10 * minute);
    }
    await scene.hours(Math.max(...hours, 31) + 6);
  };
}

/** The followers install their own kernels, and their canary group gets none of them. */
async function installingKernels(scene: Scene): Promise<void> {
  await scene.site.addGroup('early', 1, { canary: 'early', canaryForMs: minute });
  const web = await scene.site.addGroup('web', 2, { canary: 'early', canaryForMs: minute });
  for (const [at, version] of ['v2', 'v3', 'v4'].entries()) {
    await scene.hours(24 * at);
    for (const server of web) server.offer('linux', version);
    await scene.pass(12 * minute);
    await scene.hours(24 * at + 13);
  }
}

export const canaryLag: Record<string, Scenario> = {
  'canary group is 40 minutes late': lateBy(45 * minute),
  'canary group is 25 hours late': lateBy(25 * hour),
  async 'canary group is late with a second kernel'(scene) {
    const { web, early } = await scene.followers({ ofFollowers: monthly });
    await scene.install('v2', [...web, ...early], 11 * minute);
    await scene.days(3);
    await scene.install('v3', web, 7 * minute);
    await scene.install('v3', early, 6 * minute);
  },
  async 'canary group is late, and the window passes'(scene) {
    const { web } = await scene.followers({ ofFollowers: monthly });
    await scene.skipTo(monthlyOpensAt - 20 * hour);
    await scene.install('v2', web, 7 * minute);
    await scene.skipTo(monthlyOpensAt, 8 * minute);
    await scene.days(26, 33);
  },
  'kernel never arrives': never(),
  'kernel never arrives, followers install it': installing(),
  'kernel never arrives, followers install newer ones': installingKernels,
  'kernel never arrives, followers install other packages': installing(24, 48),
  'kernel never arrives, new hosts join': never((scene, hours) =>
    addHost(scene, `new-${hours}`, 'v2'),
  ),
  'kernel never arrives, followers get newer ones': never((scene, hours, { web }) =>
    scene.install(`v${hours}`, web),
  ),
  async 'kernel never arrives, new hosts bring newer ones'(scene) {
    await scene.install('v2', (await scene.followers()).web);
    for (const days of [1, 2, 3]) {
      await scene.hours(days * 24);
      await addHost(scene, `new-${days}`, `v${days + 2}`);
      await scene.hours(days * 26 + 16);
    }
  },
  'kernel never arrives, but another does': never(
    (scene, hours, { early }) => hours === 12 && scene.install('v2-cloud', early),
  ),
  'kernel never arrives, a follower is down': never(
    (scene, hours, { web }) => hours === 12 && scene.switchOff(web[2], 12 * minute),
  ),
  async 'kernel never arrives, monthly window'(scene) {
    await scene.install('v2', (await scene.followers({ ofFollowers: monthly })).web);
    await scene.hours(37);
    await scene.days(7, 14);
    await scene.skipTo(monthlyOpensAt, 8 * minute);
    await scene.days(25, 28);
  },
  async 'kernel never arrives, a follower has no target'(scene) {
    const [host, ...others] = (await scene.followers()).web;
    host.need({ needed: 'yes', reason: 'libc' });
    await scene.pass(8 * minute);
    await scene.install('v2', others, 8 * minute);
    await scene.hours(12, 37);
  },
  'canary group is paused': after((scene) => scene.pause({ group: 'early' })),
  'canary group has skipped the kernel': after((scene, { early }) =>
    scene.install('v3', early, 11 * minute),
  ),
  async 'canary group is down'(scene) {
    const { web, early } = await scene.followers();
    await scene.switchOff(early[0], 60 * second);
    await scene.install('v2', web, 15 * minute);
    await scene.hours(37);
    await scene.switchOn(early[0], 8 * minute);
  },
  'canary group is empty': never(undefined, 0),
  async 'canary group is empty, coordinators change after two days'(scene) {
    const { web } = await scene.followers({ size: 0 });
    await scene.install('v2', web);
    await scene.hours(48);
    await scene.restartAgents([...web, ...web], 4 * minute);
  },
};
