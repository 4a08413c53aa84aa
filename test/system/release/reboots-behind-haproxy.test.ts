/** The manual's recipes, with five web servers under requests. */

import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { describe, type TestContext, test } from 'node:test';
import { haproxyScript, scriptOptions } from '../../released/haproxy-script.ts';
import { freePorts } from '../../support/network/ports.ts';
import { http, Program } from '../../support/processes/processes.ts';
import { noProxies } from '../support/reverse-proxies.ts';
import { type SitePlan, startSite, withinMs } from './web-site.ts';

/** Returns the messages that an operator receives. */
async function startWebhook(t: TestContext, variables: Record<string, string>) {
  const [port = 0] = await freePorts(1);
  const messages: { kind: string; text: string }[] = [];
  const receiver = createServer(async (request, response) => {
    messages.push(JSON.parse(Buffer.concat(await request.toArray()).toString()));
    response.end();
  }).listen(port, '127.0.0.1');
  const words = ['--listen', '127.0.0.1:0', '--notify', `http://127.0.0.1:${port}/`];
  const server = new Program(['reboot', 'serve', ...words], { variables });
  t.after(async () => {
    server.kill('SIGKILL');
    await server.ended();
    receiver.close();
  });
  await server.said(/serves FleetLock/);
  return messages;
}

const plans: Record<string, SitePlan> = {
  'agent-check, with the statistics page': {},
  'agent-check, without the page': { behind: 'guesses' },
  'the health port': { behind: 'http' },
  'a script': {
    behind: 'guesses',
    blocks: [haproxyScript, `LOCKSTEP_REBOOT_OPTIONS=${scriptOptions}`],
    configure: (text) => text.replace(' agent-check', ''),
  },
};

describe('web servers behind HAProxy', {
  skip: noProxies,
  concurrency: 2,
  timeout: 5 * withinMs,
}, () => {
  for (const [drain, plan] of Object.entries(plans))
    test(`reboot without a failed request, drained by ${drain}`, async (t) => {
      // A drain that cannot see HAProxy also waits for its idle connections.
      const site = await startSite(t, { size: 5, options: '--hook-timeout 5s', ...plan });
      await site.untilUp();
      const stop = site.load(8);
      for (const host of site.hosts) host.needReboot();
      await site.untilPatched();
      assert.deepEqual(await stop(), []);
    });

  for (const when of ['has died before', 'dies during the drain of another', 'is in maintenance']) {
    const isRoutine = when === 'is in maintenance';
    test(`stop, and ${isRoutine ? 'say why' : 'an operator is notified'}, if one ${when}`, async (t) => {
      const site = await startSite(t, { size: 5 });
      const { hosts, applications, reboot, address } = site;
      await site.untilUp();
      const messages = await startWebhook(t, site.variables);
      const [first, ...others] = hosts;
      assert.ok(first !== undefined);
      if (when.includes('drain')) {
        // The drain waits for a long request.
        for (const application of applications) application.requestMs = 8_000;
        for (const _ of hosts) http(address, '/', { timeoutMs: 20_000 }).catch(() => {});
        first.needReboot();
        await site.until('it drains', () => /granted; draining/.test(first.describe()));
      }
      if (isRoutine) await site.askBalancer('set server web/web-5 state maint');
      else await others.at(-1)?.kill();
      for (const host of hosts.slice(0, -1)) host.needReboot();
      const told = () => messages.find(({ kind }) => kind === 'stands still');
      if (isRoutine) {
        const why = /: web-5 is not confirmed to be in rotation.*, so web-1/;
        await site.until('it says why', async () => why.test((await reboot('patched')).stdout));
        assert.equal(told(), undefined);
      } else {
        await site.until('a person is told', told);
        assert.match(told()?.text ?? '', /: web-5 is not responding.*, so web-1/);
      }
      assert.deepEqual(
        hosts.flatMap(({ reboots }) => reboots),
        [],
      );
      const { code, stdout } = await reboot('patched');
      assert.deepEqual([code, /needs attention/.test(stdout)], [5, !isRoutine]);
      const wasCanceled = messages.some(({ kind }) => kind === 'given back');
      assert.equal(wasCanceled, when.includes('drain'));
    });
  }
});
