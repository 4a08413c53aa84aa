/** Updates, deploys and drains that go wrong. */
import assert from 'node:assert/strict';
import type { Machine } from '../fleet.ts';
import { minute, noCanary, type Scenario, type Scene, second, shortCanary } from './scene.ts';

function breakOnV2(hosts: readonly Machine[]): void {
  for (const host of hosts) {
    const { habits } = host;
    habits.comesUp = () => host.failChecks(habits.installed === 'v2' ? 'HTTP 500' : undefined);
  }
}

function bootOldKernel(scene: Scene, host: Machine): Promise<void> {
  host.habits.installed = 'v1';
  host.shutDown(20 * second);
  return scene.pass(6 * minute);
}

/** A host fails its verification, and recovers seconds later. */
function briefFailure(isReceiverDown: boolean): Scenario {
  return async (scene) => {
    const { fleet } = scene;
    const [, other, host] = await scene.web(noCanary);
    breakOnV2([host]);
    if (isReceiverDown) {
      fleet.webhookFault = { why: 'HTTP 503', isPermanent: false };
      other.need({ needed: 'no', outdated: 'a package is held' });
    }
    await scene.install('v2', [host], 0);
    await scene.until(() => fleet.monitor.recorded.hosts.get(host.id).state === 'failed');
    host.failChecks(undefined);
    await scene.pass(3 * minute);
    fleet.webhookFault = undefined;
    await scene.pass(4 * minute);
  };
}

export const failures: Record<string, Scenario> = {
  async 'bad kernel, repaired and then fixed'(scene) {
    const web = await scene.web(shortCanary);
    breakOnV2(web);
    await scene.install('v2', web, 20 * minute);
    await bootOldKernel(
      scene,
      web.find(({ running }) => running === 'v2'),
    );
    await scene.install('v3', web, 15 * minute);
  },
  async 'bad kernel, fallback and then fixed'(scene) {
    await scene.servers({ installs: false, hasTrials: true });
    scene.site.release('linux', 'v2', 'panics');
    await scene.pass(15 * minute);
    scene.site.release('linux', 'v3');
    await scene.pass(15 * minute);
  },
  async 'bad kernel, ignored for two weeks'(scene) {
    const web = await scene.web();
    breakOnV2(web);
    await scene.install('v2', web, 15 * minute);
    await scene.days(7, 14);
  },
  async 'bad kernel, the canary never returns'(scene) {
    const web = await scene.web();
    for (const { habits } of web) habits.returns = false;
    await scene.install('v2', web, 45 * minute);
  },
  // Each failure changes the IDs of the incidents.
  async 'bad kernel, blocked by the third failure'(scene) {
    const web = await scene.web({ ...noCanary, limit: { count: 3 }, breakAfter: 3 }, 5);
    breakOnV2(web);
    for (const host of web.slice(2)) await scene.install('v2', [host], 9 * minute);
    await scene.pass(7 * minute);
  },
  async 'bad kernel, a second group fails later'(scene) {
    const hosts = [...(await scene.web()), ...(await scene.group('db'))];
    breakOnV2(hosts);
    hosts[3].habits.downMs = 4 * minute;
    await scene.install('v2', hosts, 22 * minute);
    assert.ok(scene.heard.some(({ host }) => host === 'db-1'));
  },
  async 'bad kernel, removed after a fallback'(scene) {
    const [, , host] = await scene.web();
    host.habits.boots = () => Object.assign(host.habits, { installed: 'v1' }).installed;
    await scene.install('v2', [host], 10 * minute);
  },
  // It dies after the receiver has accepted an alert, and before it can record that.
  async 'bad kernel, the sender dies'(scene) {
    const { fleet } = scene;
    const web = await scene.web({}, 4);
    breakOnV2([web[3]]);
    const hear = fleet.onMessage;
    let hasDied = false;
    fleet.onMessage = (message, sender) => {
      hear(message, sender);
      if (hasDied) return;
      hasDied = true;
      fleet.machines.get(sender).killAgent();
      fleet.cluster.clock.after(20 * second, () => fleet.machines.get(sender).startAgent());
    };
    await scene.restartAgents(web, 0);
    await scene.pass(minute);
    await scene.install('v2', [web[3]], 12 * minute);
    await bootOldKernel(scene, web[3]);
  },
  async 'bad deploy, then a good one'(scene) {
    const web = await scene.web();
    for (const why of ['HTTP 500', undefined]) {
      for (const host of web) host.runs.start({ ms: 3 * second, does: () => host.failChecks(why) });
      await scene.pass((why ? 15 : 8) * minute);
    }
  },
  'brief failure': briefFailure(false),
  'brief failure, the receiver is down': briefFailure(true),
  async 'quarantine after repeated reboots'(scene) {
    const [, , host] = await scene.web(noCanary);
    host.need({ needed: 'yes', reason: 'services run replaced code: postfix', target: 'v1' });
    await scene.pass(30 * minute);
  },
  async 'drain that keeps failing'(scene) {
    const [, , host] = await scene.web();
    const { clock } = scene.fleet.cluster;
    host.habits.drains = () =>
      new Promise((done) =>
        clock.after(2 * minute, () => done({ isDone: false, why: 'no route' })),
      );
    await scene.install('v2', [host], 25 * minute);
  },
};
