/** Waits for a maintenance window, and stalls that look like them. */
import assert from 'node:assert/strict';
import type { GroupPolicy } from '@lockstep/reboot-coordinator';
import { initialPolicy } from '../../../../../test/support/reboot-setup.ts';
import type { Machine } from '../fleet.ts';
import {
  day,
  hour,
  minute,
  monthly,
  monthlyOpensAt,
  type Scenario,
  type Scene,
  second,
  shortCanary,
} from './scene.ts';

type Step = (scene: Scene, web: Machine[]) => Promise<unknown>;
interface Variant {
  readonly policy?: Partial<GroupPolicy>;
  /** Runs before the kernel arrives. */
  readonly before?: Step;
  /** Runs on day 7. */
  readonly midway?: Step;
}

/** Waits for the window on day 25, runs its first 20 minutes, and continues to day 28. */
function month({ policy, before, midway }: Variant): Scenario {
  return async (scene) => {
    const web = await scene.web({ ...monthly, ...policy });
    await before?.(scene, web);
    await scene.install('v2', web);
    await scene.days(7);
    await midway?.(scene, web);
    await scene.days(14, 21);
    await scene.skipTo(monthlyOpensAt, 20 * minute);
    await scene.days(25, 28);
  };
}

function twoWeeks({ policy }: Variant): Scenario {
  return async (scene) => {
    await scene.install('v2', await scene.web(policy));
    await scene.days(6, 7, 14);
  };
}

async function waitForMonthly(scene: Scene, policy: Partial<GroupPolicy> = {}): Promise<void> {
  await scene.install('v2', await scene.web({ ...monthly, ...policy }));
}

async function openEarly(scene: Scene, forMs: number, thenMs: number): Promise<void> {
  await scene.act((operator) => operator.openGroup('web', 'urgent', { forMs }));
  await scene.pass(thenMs);
}

async function addCanaryGroup(scene: Scene, policy: Partial<GroupPolicy>, isPaused = false) {
  const early = await scene.group('early', policy);
  if (isPaused) await scene.pause({ group: 'early' });
  await scene.set('web', { canary: 'early' });
  await scene.install('v2', early, 0);
}

/** Both groups wait for their window, so the followers can't reboot early. */
async function waitBehindCanary(scene: Scene): Promise<void> {
  const { web, early } = await scene.followers({ ofCanary: monthly, ofFollowers: monthly });
  await scene.install('v2', [...web, ...early]);
}

async function rebootUrgently(scene: Scene): Promise<void> {
  await scene.days(7);
  const options = { ignoresWindows: true, forMs: 10 * minute };
  await scene.act((operator) => operator.now('web-1', 'urgent', options));
  await scene.pass(25 * minute);
}

const oneHour = { windows: ['Sun 02:00-03:00'] };

/** Visits the start of a one-hour window, and the time at which a default canary period ends. */
async function useHour(scene: Scene, opensAt: number): Promise<void> {
  await scene.skipTo(opensAt, 3 * minute);
  await scene.skipTo(opensAt + 15 * minute, 4 * minute);
}

const blackouts = ['2030-01-01..2030-01-20 00:00-24:00'];

export const windows: Record<string, Scenario> = {
  'monthly window': month({
    async midway({ fleet }) {
      for (const { whyNot } of (await fleet.status()).hosts)
        assert.ok(whyNot.some(({ kind }) => kind === 'window_closed'));
    },
  }),
  'monthly window, a deploy and a restart': month({
    async midway(scene, web) {
      for (const { runs } of web) runs.start({ ms: 30 * second, does() {} });
      await scene.pass(6 * minute);
      await scene.restartAgents([web[1]], 2 * minute);
    },
  }),
  'monthly window of the fleet': month({
    policy: { windows: [] },
    before: (scene) => scene.act((operator) => operator.setFleet({ windows: monthly.windows })),
  }),
  async 'monthly window, used in its last minutes'(scene) {
    const web = await scene.web(monthly, 1);
    web[0].habits.downMs = 10 * minute;
    await scene.install('v2', web);
    await scene.skipTo(monthlyOpensAt + 4 * hour - 3 * minute, 16 * minute);
  },
  'monthly window, opened early': month({ midway: (scene) => openEarly(scene, hour, 15 * minute) }),
  'monthly window, opened too briefly': month({
    midway: (scene) => openEarly(scene, 4 * minute, 6 * minute).then(() => scene.days(8)),
  }),
  async 'monthly window, opened for two weeks in vain'(scene) {
    await waitBehindCanary(scene);
    await openEarly(scene, 16 * day, 4 * minute);
    await scene.days(6, 7, 14);
  },
  'monthly window, an urgent reboot': (scene) =>
    waitForMonthly(scene).then(() => rebootUrgently(scene)),
  'monthly window, an urgent reboot that never happens': (scene) =>
    waitBehindCanary(scene).then(() => rebootUrgently(scene)),
  'monthly window, a condition fails throughout': month({
    policy: { conditions: ['alerts:http://prometheus:9090'] },
    midway: async ({ fleet }) => Object.assign(fleet, { unmet: 'firing: DiskFull' }),
  }),
  async 'weekly window, a condition fails in the first'(scene) {
    const conditions = ['alerts:http://prometheus:9090'];
    const web = await scene.web({ ...shortCanary, windows: ['Thu 02:00-06:00'], conditions });
    scene.fleet.unmet = 'firing: DiskFull';
    await scene.install('v2', web);
    await scene.skipTo(2 * day + 2 * hour, 10 * minute);
    await scene.days(2, 3);
    assert.deepEqual(
      scene.heard.filter(({ kind }) => kind === 'resolved'),
      [],
    );
    scene.fleet.unmet = undefined;
    await scene.skipTo(9 * day + 2 * hour, 20 * minute);
  },
  async 'monthly window, a halted rollout'(scene) {
    const [bad, ...others] = await scene.group('web', { ...monthly, breakAfter: 1 }, 3);
    await scene.skipTo(monthlyOpensAt);
    bad.habits.comesUp = () => bad.failChecks('HTTP 500');
    await scene.install('v2', [bad], 13 * minute);
    bad.failChecks(undefined);
    await scene.pass(3 * minute);
    await scene.days(26);
    await scene.install('v3', others);
    await scene.days(34);
  },
  async 'monthly window, a blocked package'(scene) {
    await scene.site.addGroup('early', 2, { canary: 'early', canaryForMs: minute });
    const web = await scene.site.addGroup('web', 2, { ...monthly, canary: 'early' });
    // Their install command can't leave packages out.
    for (const { machine } of web) machine.holdBack = () => {};
    scene.site.release('nginx', '2', 'has a script that fails');
    await scene.pass(8 * minute);
    await scene.days(7, 14);
  },
  async 'monthly window, dropped'(scene) {
    await waitForMonthly(scene);
    await scene.days(7, 14);
    await scene.set('web', { windows: [] });
    await scene.pass(15 * minute);
  },
  async 'monthly window, moved again and again'(scene) {
    await waitForMonthly(scene);
    await scene.days(7, 21);
    await scene.set('web', { windows: ['2030-02-04 02:00-06:00'] });
    await scene.days(28, 33);
    await scene.set('web', { windows: ['2030-02-20 02:00-06:00'] });
    await scene.pass(2 * minute);
  },
  async 'monthly window, missed and then moved'(scene) {
    await waitForMonthly(scene, { windows: ['day 10 02:00-06:00'] });
    await scene.days(7, 10);
    await scene.set('web', { windows: ['day 28 02:00-06:00'] });
    await scene.pass(4 * minute);
    await scene.days(14);
  },
  'monthly window, under a blackout': twoWeeks({
    policy: { ...monthly, blackouts: ['2030-01-25..2030-01-27 00:00-24:00'] },
  }),
  'monthly window, a paused host': month({ before: (scene) => scene.pause({ host: 'web-2' }) }),
  'monthly window, a paused group': month({ before: (scene) => scene.pause({ group: 'web' }) }),
  'monthly window, a paused fleet': month({ before: (scene) => scene.pause('fleet') }),
  'monthly window, a paused version': month({ before: (scene) => scene.pause({ version: 'v2' }) }),
  'monthly window, a brief pause': month({
    async midway(scene) {
      await scene.pause('fleet');
      await scene.pass(5 * minute);
      await scene.resume('fleet');
    },
  }),
  async 'monthly window, paused just before it'(scene) {
    await waitForMonthly(scene);
    await scene.skipTo(monthlyOpensAt - hour);
    await scene.pause({ group: 'web' });
    await scene.skipTo(monthlyOpensAt, 5 * minute);
    await scene.days(25);
  },
  async 'monthly window, a blocked version'(scene) {
    const web = await scene.web(monthly);
    const [bad] = await scene.group('early', { canary: 'early' }, 2);
    bad.habits.comesUp = () => bad.failChecks('HTTP 500');
    await scene.install('v2', [bad, ...web], 15 * minute);
    await scene.days(7, 14);
  },
  'monthly window, a host is down': month({
    midway: (scene, web) => scene.switchOff(web[2], 4 * minute),
  }),
  'monthly window, a host is in use': month({
    midway(scene, web) {
      web[2].habits.obstacle = { cause: 'in-use', why: 'a backup is running' };
      return scene.pass(2 * minute);
    },
  }),
  'monthly window, too short': month({ policy: { windows: ['day 26 02:00-02:04'] } }),
  'monthly window, shorter than the canary period': month({ policy: { canaryForMs: day } }),
  'monthly window, a paused canary group': month({
    before: (scene) => addCanaryGroup(scene, {}, true),
  }),
  "monthly window, before the canary group's": month({
    before: (scene) => addCanaryGroup(scene, { windows: ['day 31 02:00-06:00'] }),
  }),
  async "monthly window, after the canary group's"(scene) {
    const ofCanary = { windows: ['day 20 02:00-06:00'] };
    const { web, early } = await scene.followers({ ofCanary, ofFollowers: monthly });
    await scene.install('v2', [...web, ...early]);
    await scene.days(7, 14);
    await scene.skipTo(19 * day + 2 * hour, 10 * minute);
    await scene.skipTo(monthlyOpensAt, 10 * minute);
  },
  async 'monthly window of the canary group only'(scene) {
    const { web, early } = await scene.followers({ ofCanary: monthly });
    await scene.install('v2', [...web, ...early]);
    await scene.days(7, 14);
    await scene.skipTo(monthlyOpensAt, 20 * minute);
  },
  async 'long blackout'(scene) {
    await scene.install('v2', await scene.web({ blackouts, ...shortCanary }));
    await scene.days(7, 14);
    await scene.skipTo(20 * day, 20 * minute);
  },
  async 'long blackout, then no progress'(scene) {
    await scene.install('v2', await scene.web({ blackouts, canaryForMs: 30 * day }));
    await scene.days(7, 14, 20, 21, 26, 27);
  },
  async 'weekly window'(scene) {
    const web = await scene.web({ windows: ['Sat 02:00-06:00'], canaryForMs: 10 * minute });
    await scene.install('v2', web);
    await scene.days(1);
    await scene.skipTo(4 * day + 2 * hour, 25 * minute);
  },
  async 'one-hour window, the default canary'(scene) {
    await scene.install('v2', await scene.web({ ...initialPolicy('web'), ...oneHour }));
    await useHour(scene, 5 * day + 2 * hour);
    await scene.days(8);
  },
  async 'one-hour window, an only host a day before the others'(scene) {
    const web = await scene.web({ ...initialPolicy('web'), ...oneHour }, 2);
    const ofDb = { ...initialPolicy('db'), isDefaultCanary: true, windows: ['Sat 02:00-03:00'] };
    await scene.install('v2', [...web, ...(await scene.group('db', ofDb))]);
    await scene.skipTo(4 * day + 2 * hour, 3 * minute);
    await useHour(scene, 5 * day + 2 * hour);
    await scene.days(8);
  },
  async 'monthly window, opened for the default hour'(scene) {
    await waitForMonthly(scene, initialPolicy('web'));
    await scene.skipTo(day);
    await openEarly(scene, hour, 0);
    await useHour(scene, day + 2 * minute);
    await scene.days(8);
  },
  'weekly window, missed': twoWeeks({ policy: { windows: ['Sat 02:00-06:00'] } }),
  // Such a window can't be set, so this one is over before the kernel arrives.
  'window that never opens': async (scene) => {
    const web = await scene.web({ windows: ['2030-01-02 02:00-06:00'] });
    await scene.days(2);
    await scene.install('v2', web);
    await scene.days(14);
  },
  'window that opens in a year': twoWeeks({ policy: { windows: ['2031-01-01 02:00-06:00'] } }),
  'no window, and a very long canary period': twoWeeks({ policy: { canaryForMs: 30 * day } }),
};
