/** Hosts and stores that go down, alone or beside another incident. */
import type { Machine } from '../fleet.ts';
import { day, hour, minute, monthly, type Scenario, type Scene, shortCanary } from './scene.ts';

/** One host holds a package. Either it goes down, or another does while two wait for a window. */
function threeOutages(apartMs: number, ofHost: 'the same' | 'another'): Scenario {
  return async (scene) => {
    const [holder, ...others] = await scene.web(monthly, ofHost === 'another' ? 4 : 3);
    const [, , host = holder] = others;
    holder.need({ needed: 'no', outdated: 'unattended-upgrade is holding back postgresql-15' });
    await scene.install('v2', host === holder ? [] : others.slice(0, 2), 4 * minute);
    for (const count of [0, 1, 2]) {
      if (count > 0) await scene.skipTo(count * apartMs);
      await scene.switchOff(host, 14 * minute);
      await scene.switchOn(host, 4 * minute);
    }
  };
}

/** A host that needs the kernel goes down three times in a day, while its group is stalled. */
function threeOutagesBeside(stall: (scene: Scene) => Promise<Machine[]>): Scenario {
  return async (scene) => {
    const host = (await stall(scene)).findLast(({ running }) => running === 'v1');
    for (let count = 0; count < 3; count++) {
      await scene.switchOff(host, 14 * minute);
      await scene.switchOn(host, 4 * minute);
    }
  };
}

export const outages: Record<string, Scenario> = {
  'three outages in a day, another host holds a package': threeOutages(0, 'another'),
  'three outages on three days, another host holds a package': threeOutages(day + hour, 'another'),
  'three outages in a day, the host holds a package': threeOutages(0, 'the same'),
  'three outages on three days, the host holds a package': threeOutages(day + hour, 'the same'),
  'three outages in a day, the kernel is blocked': threeOutagesBeside(async (scene) => {
    const web = await scene.web();
    const [bad] = await scene.group('early', { canary: 'early' }, 2);
    bad.habits.comesUp = () => bad.failChecks('HTTP 500');
    await scene.install('v2', [bad], 10 * minute);
    await scene.install('v2', web);
    return web;
  }),
  'three outages in a day, the host skips a blocked package': threeOutagesBeside(async (scene) => {
    const web = await scene.site.addGroup('web', 3, { canary: 'web', canaryForMs: minute });
    // Like apt and dnf, report the blocked package that is left out.
    for (const { machine, offered, installed } of web) {
      const { pending } = machine.installer;
      machine.installer.pending = async () => {
        const found = await pending();
        if (found.packages.length > 0 || !offered.has('nginx') || installed.has('nginx'))
          return found;
        return { ...found, heldBack: 'nginx=2 is blocked', skipped: ['nginx=2'] };
      };
    }
    scene.site.defects.set('nginx=2', 'has a script that fails');
    web[0].offer('nginx', '2');
    await scene.pass(minute / 2);
    scene.site.release('nginx', '2');
    await scene.pass(8 * minute);
    return web.map(({ machine }) => machine);
  }),
  'three outages in a day, the canary group is empty': threeOutagesBeside(async (scene) => {
    const { web } = await scene.followers({ size: 0 });
    await scene.install('v2', web, 5 * minute);
    return web;
  }),
  async 'outage stalls a group, which is paused within seconds'(scene) {
    const [host, ...others] = (await scene.web()).toReversed();
    await scene.switchOff(host, 0);
    await scene.install('v2', others, 0);
    await scene.until(() => scene.heard.length > 0);
    await scene.pause({ group: 'web' });
    await scene.pass(15 * minute);
  },
  async 'one outage'(scene) {
    const [, , host] = await scene.web();
    await scene.switchOff(host, 15 * minute);
    await scene.switchOn(host, 4 * minute);
  },
  async 'outage, and the host returns unhealthy'(scene) {
    const [, , host] = await scene.web();
    await scene.switchOff(host, 13 * minute);
    host.failChecks('HTTP 500');
    await scene.switchOn(host, 13 * minute);
  },
  async 'outage while coordinators change'(scene) {
    const [host, ...others] = (await scene.web({}, 4)).toReversed();
    await scene.switchOff(host, 0);
    await scene.install('v2', others.slice(1), 6 * minute);
    await scene.restartAgents(others.toReversed(), 4 * minute);
    await scene.switchOn(host, 4 * minute);
  },
  async 'outage while the store is away'(scene) {
    const [, , host] = await scene.web();
    await scene.switchOff(host, 13 * minute);
    scene.fleet.cluster.cutClients('all', 'refused');
    await scene.pass(8 * minute);
    scene.fleet.cluster.restoreClients();
    await scene.pass(4 * minute);
    await scene.switchOn(host, 4 * minute);
  },
  async 'outage stalls a group, which is then paused'(scene) {
    const web = await scene.web(shortCanary);
    await scene.switchOff(web[2], minute);
    await scene.install('v2', web, 7 * minute);
    await scene.pause({ group: 'web' });
    await scene.pass(20 * minute);
  },
  async 'outage stalls a group, and a second one follows'(scene) {
    const web = await scene.web(shortCanary, 4);
    await scene.switchOff(web[2], minute);
    await scene.install('v2', web, 7 * minute);
    await scene.switchOff(web[3], 3 * minute);
    await scene.switchOn(web[2], 20 * minute);
  },
  async 'outage of the last waiting host'(scene) {
    const web = await scene.web({ ...shortCanary, limit: { count: 2 } });
    await scene.install('v2', web);
    await scene.switchOff(
      web.findLast(({ running }) => running !== 'v2'),
      30 * minute,
    );
    await scene.days(2, 8);
  },
  async 'outage of 30 hosts, which return in two batches'(scene) {
    const hit = (await scene.web({}, 32)).slice(2);
    for (const host of hit) await scene.switchOff(host, 0);
    await scene.pass(13 * minute);
    for (const batch of [hit.slice(0, 15), hit.slice(15)]) {
      for (const host of batch) await scene.switchOn(host, 0);
      await scene.pass(3 * minute);
    }
  },
  async 'power cut after a rollout, then a new host'(scene) {
    const web = await scene.web(shortCanary);
    await scene.install('v2', web, 14 * minute);
    for (const host of web) host.crash(2 * minute);
    await scene.pass(8 * minute);
    const fresh = scene.join('web-4');
    await scene.pass(minute);
    await scene.install('v2', [fresh], 5 * minute);
    await scene.liftBlocks();
    await scene.pass(6 * minute);
  },
  async 'restored store'(scene) {
    const { client, monitor } = scene.fleet;
    const web = await scene.web();
    const other = JSON.stringify({ clusterId: 'other', historyId: 'other' });
    await scene.fleet.run(client.put(monitor.recorded.keys.store, other));
    await scene.restartAgents(web, 0);
    await scene.pass(2 * minute);
    await scene.install('v2', web, 15 * minute);
    await scene.resume('fleet');
    await scene.pass(3 * minute);
  },
};
