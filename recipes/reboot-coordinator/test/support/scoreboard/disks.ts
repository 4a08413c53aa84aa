/** Full disks, and tight ones: those have room for an update, but look full to the agent. */
import assert from 'node:assert/strict';
import type { Server } from '../updates/server.ts';
import { day, minute, type Scenario, type Scene, second } from './scene.ts';

function addGroup({ site }: Scene, name: string, size: number, canary = name): Promise<Server[]> {
  return site.addGroup(name, size, { canary, canaryForMs: minute });
}

/** Releases nginx=2, which a host with a full disk tries first. */
async function failFirstOn(scene: Scene, full: Server, thenMs: number): Promise<void> {
  full.isDiskFull = true;
  full.offer('nginx', '2');
  await scene.pass(25 * second);
  scene.site.release('nginx', '2');
  await scene.pass(thenMs);
}

async function releaseAnother(scene: Scene): Promise<void> {
  await scene.skipTo(2 * day, 3 * minute);
  scene.site.release('openssl', '9');
  await scene.pass(12 * minute);
}

/** Releases a package beside one that only this host has, so that every batch differs. */
function offerInOwnBatch(server: Server, name: string, version: string): void {
  server.offer(name, version);
  server.offer(`app-${server.id}`, '2');
}

function brokenInOwnBatches(
  addHosts: (scene: Scene) => Promise<Server[]>,
  triedMax: number,
): Scenario {
  return async (scene) => {
    const { site } = scene;
    site.defects.set('nginx=2', 'has a script that fails');
    for (const server of await addHosts(scene)) {
      offerInOwnBatch(server, 'nginx', '2');
      await scene.pass(90 * second);
    }
    await scene.pass(8 * minute);
    const tried = site.acts.filter((act) => act.includes('nginx=2'));
    assert.ok(tried.length <= triedMax, `${tried}`);
  };
}

export const disks: Record<string, Scenario> = {
  async 'tight disks and a broken package'(scene) {
    for (const server of await addGroup(scene, 'web', 4)) server.isDiskTight = true;
    scene.site.release('nginx', '2', 'has a script that fails');
    await scene.pass(12 * minute);
    assert.equal(scene.site.acts.length, 2, 'the hosts that have tried the package');
  },
  'differing batches, tight disks and a broken package': brokenInOwnBatches(async (scene) => {
    const web = await addGroup(scene, 'web', 4);
    for (const server of web) server.isDiskTight = true;
    return web;
  }, 2),
  'differing batches, five groups and a broken package': brokenInOwnBatches(async ({ site }) => {
    for (const name of ['a', 'b', 'c', 'd', 'e']) await site.addGroup(name, 1);
    return site.servers;
  }, 3),
  async 'differing batches, full disks, freed and resumed once'(scene) {
    const web = await addGroup(scene, 'web', 3);
    for (const server of web) {
      server.isDiskFull = true;
      offerInOwnBatch(server, 'linux', 'v2');
    }
    await scene.pass(9 * minute);
    for (const server of web) server.freeDiskSpace();
    const [block] = (await scene.fleet.status()).blockedVersions;
    if (block !== undefined) await scene.resume({ version: block.version });
    await scene.pass(18 * minute);
    assert.ok(web.every(({ machine }) => machine.running === 'v2'));
  },
  async 'differing batches, two broken packages, and one is resumed'(scene) {
    const { site } = scene;
    const groups = {
      nginx: await addGroup(scene, 'web', 2),
      postgres: await addGroup(scene, 'db', 2),
    };
    for (const [name, servers] of Object.entries(groups)) {
      site.defects.set(`${name}=2`, 'has a script that fails');
      for (const server of servers) for (const one of [name, 'tzdata']) server.offer(one, '2');
    }
    await scene.pass(3 * minute);
    site.defects.delete('nginx=2');
    await scene.resume({ version: 'nginx=2+1more' });
    await scene.pass(8 * minute);
    assert.equal(site.acts.filter((act) => act.includes('postgres=2')).length, 1);
  },
  async 'full disks on every host, freed and resumed'(scene) {
    const web = await scene.servers({ installs: true, hasTrials: false });
    for (const server of web) server.isDiskFull = true;
    scene.site.release('linux', 'v2');
    await scene.pass(15 * minute);
    for (const server of web) server.freeDiskSpace();
    await scene.liftBlocks();
    await scene.pass(20 * minute);
  },
  async 'full disks on both canaries'(scene) {
    for (const server of await addGroup(scene, 'early', 2)) server.isDiskFull = true;
    await addGroup(scene, 'web', 2, 'early');
    scene.site.release('nginx', '2');
    await scene.pass(12 * minute);
    await scene.days(6, 7);
  },
  async 'full disk on one canary, the other is tight'(scene) {
    const [full, tight] = await addGroup(scene, 'early', 2);
    await addGroup(scene, 'web', 2, 'early');
    tight.isDiskTight = true;
    await failFirstOn(scene, full, 12 * minute);
    await releaseAnother(scene);
  },
  async 'full disk on one canary, freed, and tight followers'(scene) {
    const [full] = await addGroup(scene, 'early', 2);
    for (const server of await addGroup(scene, 'web', 2, 'early')) server.isDiskTight = true;
    await failFirstOn(scene, full, 5 * minute);
    full.freeDiskSpace();
    await scene.pass(10 * minute);
    await releaseAnother(scene);
  },
  async 'full disk, freed, and another under a later update'(scene) {
    const { site } = scene;
    const [full, other] = await addGroup(scene, 'web', 2);
    const db = await addGroup(scene, 'db', 3);
    full.isDiskFull = true;
    for (const server of [full, other]) {
      server.offer('tzdata', '2');
      await scene.pass(2 * minute);
    }
    full.freeDiskSpace();
    await scene.pass(10 * minute);
    await scene.days(4);
    site.fullDisks.next = 1;
    for (const server of db) {
      server.offer('tzdata', '2');
      server.offer('postgres', '3');
    }
    await scene.pass(5 * minute);
    site.fullDisks.servers[0].freeDiskSpace();
    await scene.pass(10 * minute);
  },
  async 'full disk at the head of a queue with tight ones'(scene) {
    const web = await addGroup(scene, 'web', 5);
    web[0].isDiskFull = true;
    for (const server of web.slice(1, 3)) server.isDiskTight = true;
    for (const server of web) {
      server.offer('nginx', '2');
      await scene.pass(21 * second);
    }
    await scene.pass(12 * minute);
  },
  async "full disk in the group that tests for another group's only host"(scene) {
    const [full, tight] = await addGroup(scene, 'web', 2);
    await addGroup(scene, 'db', 1);
    tight.isDiskTight = true;
    await failFirstOn(scene, full, 12 * minute);
    await scene.skipTo(2 * day, 6 * minute);
  },
};
