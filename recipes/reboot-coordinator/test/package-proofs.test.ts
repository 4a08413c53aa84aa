/** `patched --package` in a simulated fleet. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { askAboutPackage } from '../src/coordinator/ask-about-package.ts';
import { hasAllAnswers, packageLines, packageReport } from '../src/description/package-report.ts';
import { FleetLock } from '../src/fleetlock/fleet-lock.ts';
import { parseWanted } from '../src/policy/wanted-version.ts';
import { minute, noCanary, second, startScene } from './support/scoreboard/scene.ts';

/** Starts one host for each version of `shop`. */
async function start(t, ...versions) {
  const scene = await startScene(t, 7);
  const hosts = await scene.web(noCanary, versions.length);
  for (const [at, host] of hosts.entries()) {
    host.packages = { shop: versions[at] };
    host.describePackage = async (name) => {
      const version = host.packages[name];
      const { reason: rebootReason } = await host.needsReboot();
      const found = { scheme: 'dpkg', name, version, isComplete: true, release: host.release };
      return { versions: version === undefined ? [] : [found], rebootReason };
    };
  }
  await scene.restartAgents(hosts, minute);
  const ask = async (text) => {
    const wanted = parseWanted(text);
    const { status, question } = await askAboutPackage(scene.fleet.client, wanted.name, (one) =>
      hasAllAnswers(one.status, one.question),
    );
    return packageLines(packageReport(status, question, wanted), 10);
  };
  const prove = (text, withinMs = 2 * second) =>
    scene.fleet.cluster.advanceUntil(ask(text), withinMs);
  return { scene, hosts, ask, prove };
}

test('the proof needs the fix on every host that has the package, and no earlier answer counts', async (t) => {
  const { scene, hosts, prove } = await start(t, '2', '1', undefined);
  assert.deepEqual(await prove('shop>=2'), [
    'not patched',
    'shop: 2 on 1 host, 1 on 1 host, not installed on 1 host',
    '1 of 3 hosts lack version 2:',
    '  web/web-2: it has shop 1',
  ]);
  hosts[1].packages.shop = '3';
  assert.deepEqual((await prove('shop>=2')).slice(0, 2), [
    'patched: every host with shop has 2 or later, and needs no reboot',
    'shop: 2 on 1 host, 3 on 1 host, not installed on 1 host',
  ]);
  hosts[0].packages.shop = '1';
  assert.equal((await prove('shop>=2'))[0], 'not patched');
  assert.deepEqual(await prove('shpo>=2'), [
    'not known to be patched',
    'shpo: not installed on 3 hosts',
    'no host has a binary or source package named shpo',
  ]);
  await scene.pass(10 * minute);
  assert.deepEqual(scene.heard, []);
});

test('a host with the package must finish its reboot, and no other problem matters', async (t) => {
  const { scene, hosts, prove } = await start(t, '2', undefined, '2');
  await scene.pause({ host: 'web-2' });
  hosts[1].habits.installed = 'v2';
  hosts[2].need({ needed: 'no', outdated: 'unattended-upgrade is holding back curl' });
  await scene.pass(2 * minute);
  assert.match((await prove('shop>=2'))[0], /^patched/);
  hosts[0].habits.installed = 'v2';
  const waits = /^not patched\n.*\n1 of 3 hosts have it, but .*\n {2}web\/web-1: /;
  assert.match((await prove('shop>=2')).join('\n'), waits);
  hosts[0].habits.comesUp = () => hosts[0].failChecks('not yet');
  await scene.until(() => hosts[0].running === 'v2');
  await scene.pass(minute);
  assert.match((await prove('shop>=2')).join('\n'), waits);
  hosts[0].failChecks(undefined);
  await scene.pass(2 * minute);
  assert.match((await prove('shop>=2'))[0], /^patched/);
});

test('hosts that cannot answer fail the proof without a wait, but a job does not', async (t) => {
  const { scene, hosts, prove } = await start(t, '2', '2', '2');
  await scene.set('coreos', { limit: { count: 1 } });
  const lock = new FleetLock(scene.fleet.cluster.client());
  for (const group of ['web', 'coreos']) {
    const call = { id: `${group}-client`, group, signal: t.signal };
    await scene.fleet.run(lock.preReboot(call));
    await scene.fleet.run(lock.steadyState(call));
  }
  hosts[1].describePackage = undefined;
  await scene.restartAgents([hosts[1]], minute);
  await scene.switchOff(hosts[2], 2 * minute);
  assert.deepEqual((await prove('shop>=2')).slice(2), [
    '3 of 4 hosts cannot answer:',
    '  coreos/coreos-client: it uses FleetLock, which reports no packages',
    '  web/web-2: its agent cannot report packages; upgrade it',
    '  web/web-3: its agent is not responding',
  ]);
});

test('a host that may be leaving still counts', async (t) => {
  const { scene, prove } = await start(t, '2');
  const leaving = scene.fleet.add('web-2', { group: 'web', decommissionOnStop: true });
  await scene.pass(minute);
  leaving.stopAgent();
  await scene.pass(10 * second);
  assert.equal((await prove('shop>=2')).at(-1), '  web/web-2: its agent has stopped');
});

test("an Ubuntu flavor's kernel is compared only with a version for that flavor", async (t) => {
  const { hosts, prove } = await start(t, '1', '1');
  const boot = (host, flavor) => {
    host.packages = { linux: '5.15.0-1004.6', [`linux-${flavor}`]: '5.15.0-1004.6' };
    host.release = `5.15.0-1004-${flavor}`;
  };
  for (const host of hosts) boot(host, 'aws');
  assert.match((await prove('linux>=5.15.0-131.141')).at(-1), /check 'linux-aws>=VERSION'$/);
  assert.match((await prove('linux>=5.15.0-1004.6'))[0], /^patched/);
  boot(hosts[1], 'gcp');
  assert.match((await prove('linux>=5.15.0-1004.6')).at(-1), /check 'linux-gcp>=VERSION'$/);
  assert.match((await prove('linux-aws>=5.15.0-1004.6'))[0], /^patched/);
});

test('the wait for an agent that never answers ends', async (t) => {
  const { hosts, prove } = await start(t, '2', '2');
  hosts[1].describePackage = () => new Promise(() => {});
  const lines = await prove('shop>=2', 4 * minute);
  assert.equal(lines.at(-1), '  web/web-2: its agent has not answered in time');
});

test('concurrent questions get their own answers', async (t) => {
  const { scene, hosts, ask } = await start(t, '2');
  hosts[0].packages.mail = '1';
  const reports = await scene.fleet.run(Promise.all([ask('shop>=2'), ask('mail>=2')]));
  assert.deepEqual(
    reports.map(([, versions]) => versions),
    ['shop: 2 on 1 host', 'mail: 1 on 1 host'],
  );
});
