/** Hosts that hold a package on purpose, while other updates and problems come and go. */
import type { Server } from '../updates/server.ts';
import { minute, type Scenario, type Scene } from './scene.ts';

const hold = { heldBack: 'unattended-upgrade is holding back postgresql-15; upgrade manually' };

/** Adds a group whose hosts hold the package. Returns a function that changes a host's report. */
async function addHolders(scene: Scene, size: number) {
  const servers = await scene.site.addGroup('web', size, { limit: { count: Math.ceil(size / 4) } });
  scene.site.limit = Math.ceil(size / 4);
  const reports = new Map<Server, object>(servers.map((one) => [one, hold]));
  for (const server of servers) {
    const { installer } = server.machine;
    const { pending } = installer;
    installer.pending = async () => ({ ...(await pending()), ...reports.get(server) });
  }
  await scene.pass(4 * minute);
  return { servers, report: (server: Server, what: object) => reports.set(server, what) };
}

async function twoUpdates(scene: Scene): Promise<void> {
  for (const days of [2, 4]) {
    await scene.days(days);
    scene.site.release('curl', String(days));
    await scene.pass(12 * minute);
  }
}

function holding(size: number): Scenario {
  return async (scene) => {
    await addHolders(scene, size);
    await twoUpdates(scene);
  };
}

export const holds: Record<string, Scenario> = {
  'three holds and two updates': holding(3),
  'twelve holds and two updates': holding(12),
  async 'a hold is lifted after two updates'(scene) {
    const { servers, report } = await addHolders(scene, 2);
    await twoUpdates(scene);
    report(servers[0], {});
    await scene.pass(4 * minute);
  },
  async 'twelve holds and an outage'(scene) {
    const { servers } = await addHolders(scene, 12);
    await scene.switchOff(servers[2].machine, 15 * minute);
  },
  async 'a hold, and a mirror that keeps failing'(scene) {
    const { servers, report } = await addHolders(scene, 2);
    for (let count = 0; count < 3; count++) {
      report(servers[0], { fault: 'apt-get update: the mirror is down' });
      await scene.pass(4 * minute);
      report(servers[0], hold);
      await scene.pass(4 * minute);
    }
  },
  async 'a hold, and then the mirror is down'(scene) {
    const { servers, report } = await addHolders(scene, 2);
    report(servers[0], { fault: 'apt-get update: the mirror is down' });
    await scene.pass(5 * minute);
  },
  async 'a hold that begins during an outage, and two updates'(scene) {
    const { servers, report } = await addHolders(scene, 2);
    for (const server of servers) report(server, {});
    await scene.pass(4 * minute);
    await scene.switchOff(servers[1].machine, 14 * minute);
    report(servers[1], hold);
    await scene.switchOn(servers[1].machine, 4 * minute);
    await twoUpdates(scene);
  },
};
