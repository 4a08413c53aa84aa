/** How two agents interpret a real HAProxy's behavior, checked against user requests. */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { http } from '../../support/processes/processes.ts';
import { noProxies } from '../support/reverse-proxies.ts';
import { startSite, withinMs } from './web-site.ts';

/** Long enough for a host to get a slot, drain and go down. */
const reactionMs = 25_000;

async function startUp(t, plan = {}) {
  const site = await startSite(t, plan);
  await site.untilUp();
  return site;
}

const rebootsOf = ({ hosts }) => hosts.map(({ reboots }) => reboots.length);

async function weightOf(site, server) {
  return Number.parseInt(await site.askBalancer(`get weight web/${server}`), 10);
}

/** Resolves when the drain of web-1 waits for a download. */
async function startLongDrain(site) {
  const download = () => http(site.address, '/download', { timeoutMs: withinMs }).catch(String);
  const results = [download(), download()];
  const [{ downloads }] = site.applications;
  await site.until('web-1 has a download', () => downloads.length > 0);
  site.hosts[0].needReboot();
  await site.until('web-1 is drained', async () => (await weightOf(site, 'web-1')) === 0);
  await site.shows(/it is waiting for \d/);
  return { results };
}

describe('agents behind HAProxy', {
  skip: noProxies,
  concurrency: 3,
  timeout: 6 * withinMs,
}, () => {
  const takeOut = {
    'in maint': (site) => site.askBalancer('set server web/web-2 state maint'),
    'not listed': (site) => site.balancer.reload((text) => text.replace(/.*server web-2.*/, '')),
    'in maint, while a monitor connects to its agent': async (site, t) => {
      await site.askBalancer('set server web/web-2 state maint; disable agent web/web-2');
      const look = () => connect(site.agentPorts[1], '127.0.0.1').on('error', String).resume();
      const monitor = setInterval(look, 1_000);
      t.after(() => clearInterval(monitor));
    },
  };
  for (const [how, act] of Object.entries(takeOut)) {
    test(`the last host that serves waits while the other is ${how}`, async (t) => {
      const site = await startUp(t);
      await act(site, t);
      await sleep(1_000);
      const stop = site.load();
      await site.reboot('now', 'web-1');
      await sleep(reactionMs);
      assert.deepEqual([(await stop()).length, rebootsOf(site)], [0, [0, 0]]);
      await site.shows(
        /down +web-2 .*(shows web\/web-2 in MAINT|lists no server matching the address)/,
      );
    });
  }

  test('an update that fails only the check of HAProxy stays on the first host', async (t) => {
    const site = await startUp(t, { options: '--verify-within 20s' });
    for (const one of site.applications)
      one.onStart = () => Object.assign(one, { healthMs: 3_000 });
    const stop = site.load();
    for (const host of site.hosts) host.needReboot();
    const isOver = async () =>
      !rebootsOf(site).includes(0) || /failed/.test((await site.reboot('status')).stdout);
    await site.until('a host has failed, or all have rebooted', isOver);
    await sleep(10_000);
    assert.deepEqual([(await stop()).length, rebootsOf(site).sort()], [0, [0, 1]]);
    await site.shows(
      /needs action: (web-\d) \(web\): HAProxy at \S+ shows web\/\1 DOWN \(L7TOUT\).*\n +failed +\1 /s,
    );
  });

  const callOff = {
    'a release': (site) => site.reboot('release', 'web-1', '--reason', 'the site is slow'),
    'a pause': (site) => site.reboot('pause', '--all'),
    'a stop of the agent': (site) => site.hosts[0].stopAgent(),
    'the failure of the other host': (site) => site.applications[1].kill(),
  };
  for (const [what, act] of Object.entries(callOff)) {
    test(`${what} puts a host back that waits for a download`, async (t) => {
      const site = await startUp(t);
      await startLongDrain(site);
      const start = Date.now();
      await act(site);
      while ((await weightOf(site, 'web-1')) === 0 && Date.now() < start + 60_000) await sleep(100);
      t.diagnostic(
        `after ${Date.now() - start} ms, the weight is ${await weightOf(site, 'web-1')}`,
      );
      assert.deepEqual([await weightOf(site, 'web-1'), rebootsOf(site)], [1, [0, 0]]);
    });
  }

  test('an idle connection holds up neither the drain nor the return', async (t) => {
    const site = await startUp(t);
    for (const _ of site.hosts) await http(site.address, '/');
    const start = Date.now();
    site.hosts[0].needReboot();
    while (rebootsOf(site)[0] === 0 && Date.now() < start + 60_000) await sleep(100);
    t.diagnostic(`after ${Date.now() - start} ms, the reboots are ${rebootsOf(site)}`);
    assert.deepEqual(rebootsOf(site), [1, 0]);
    await site.untilUp();
  });

  test('a download in the old process of HAProxy ends before the reboot', async (t) => {
    const site = await startUp(t);
    const { results } = await startLongDrain(site);
    site.balancer.reload();
    await sleep(15_000);
    assert.deepEqual(rebootsOf(site), [0, 0]);
    for (const end of site.applications.flatMap(({ downloads }) => downloads)) end();
    assert.deepEqual(
      (await Promise.all(results)).map(({ status }) => status),
      [200, 200],
    );
    await site.until('web-1 reboots', () => rebootsOf(site)[0] === 1);
  });

  test('a drain command runs beside the built-in drain', async (t) => {
    const site = await startUp(t, { options: '--drain true --undrain true' });
    const stop = site.load();
    for (const host of site.hosts) host.needReboot();
    await site.untilPatched();
    assert.deepEqual(await stop(), []);
  });

  test('hosts serve and wait while the page refuses them, and its password is not shown', async (t) => {
    const configure = (text) => `${text}\n  stats auth ann:secret`;
    const site = await startUp(t, { configure, login: 'ann:secret@' });
    site.balancer.reload((text) => text.replace('ann:secret', 'ann:other'));
    await site.shows(/2 down.*cannot read http:\/\/ann:\*\*\*@.* HTTP 401/s);
    const stop = site.load();
    for (const host of site.hosts) host.needReboot();
    await sleep(10_000);
    assert.deepEqual(rebootsOf(site), [0, 0]);
    const json = ['--output', 'json'];
    for (const words of [['status'], ['groups', 'get'], ['history']]) {
      const outputs = [await site.reboot(...words), await site.reboot(...words, ...json)];
      assert.doesNotMatch(JSON.stringify(outputs) + site.describe(), /secret/);
    }
    site.balancer.reload();
    await site.untilPatched();
    assert.deepEqual([await stop(), (await site.status()).stoppedVersions], [[], []]);
  });

  test('a host is found among 1,000 servers and in a second backend', async (t) => {
    const others = Array.from({ length: 1_000 }, (_, at) => `  server s${at} 127.9.0.1:${at + 1}`);
    const configure = (text) => {
      const own = /( {2}server .*\n)+/.exec(text)?.[0];
      const api = `backend api\n  default-server check agent-check\n${own}`;
      return [text, api, 'backend others', ...others].join('\n');
    };
    const site = await startUp(t, { configure });
    await site.askBalancer('set server api/web-2 state maint');
    await site.reboot('now', 'web-1');
    await site.shows(/down +web-2 .*shows api\/web-2 in MAINT/);
    assert.deepEqual(rebootsOf(site), [0, 0]);
    await site.askBalancer('set server api/web-2 state ready');
    await site.until('web-1 reboots', () => rebootsOf(site)[0] === 1);
  });

  test('without the page, status says once that it cannot see the balancer', async (t) => {
    const site = await startUp(t, { behind: 'guesses' });
    const lines = (await site.reboot('status')).stdout.match(/.*cannot see.*/g);
    assert.match(
      String(lines),
      /^[^,]*load balancer's state, so .* groups set web --balancer \S+$/,
    );
  });
});
