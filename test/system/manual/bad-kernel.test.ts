/**
 * Gives a bad kernel to a canary with real agents, and compares the status and the webhook messages
 * with those in the manual. Each host's kernels are files in its own folder.
 */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { localAccess } from '../../../cli/src/reboots/setup/local-credentials.ts';
import { agentUnit } from '../../../cli/src/setup/systemd-host.ts';
import { lockstep } from '../../support/command.ts';
import { freePortRun } from '../../support/network/ports.ts';
import { write } from '../../support/processes/installed-package.ts';
import { harmless } from '../../support/processes/machine-guard.ts';
import { until } from '../../support/processes/processes.ts';
import { SetupHost } from '../support/setup-host.ts';
import { codeOf } from './blocks.ts';
import { assertShown, isShown } from './output.ts';

const failure = 'docs/reboots/canaries.md: When an update fails';
const webhooks = 'docs/reboots/notifications.md: Message format';
const [good, bad, fixed] = [31, 32, 33].map((patch) => `6.1.0-${patch}-amd64`);

/** Returns the webhook's URL, and the messages that it has received so far. */
async function startWebhook(t: TestContext) {
  const messages: { readonly kind: string }[] = [];
  const server = createServer(async (request, response) => {
    messages.push((await json(request)) as (typeof messages)[number]);
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, messages };
}

/** Serves a health check that fails on the bad kernel. Returns its URL. */
async function startService(t: TestContext, host: SetupHost): Promise<string> {
  const server = createServer((_, response) => {
    response.writeHead(existsSync(host.path('broken')) ? 500 : 200).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/health`;
}

function install(host: SetupHost, kernel: string): void {
  write(host.root, { [`boot/vmlinuz-${kernel}`]: '', 'run/reboot-required': '' });
}

async function boot(host: SetupHost, kernel: string): Promise<void> {
  await host.stop(agentUnit);
  for (const name of ['run/reboot-required', 'went', 'broken'])
    rmSync(host.path(name), { force: true });
  write(host.root, { 'boot-id': `boot-${kernel}`, 'proc/sys/kernel/osrelease': kernel });
  if (kernel === bad) write(host.root, { broken: '' });
  await host.run('systemctl', 'start', agentUnit);
}

function goesDown(host: SetupHost): Promise<boolean> {
  return until('the reboot command has run', () => existsSync(host.path('went')));
}

test('a bad kernel stops at the canary as the manual shows, and its fix needs no resume', async (t) => {
  const webhook = await startWebhook(t);
  const hosts = [new SetupHost(t, 'web-1'), new SetupHost(t, 'web-2')];
  const [canary, follower] = hosts;
  const services = await Promise.all(hosts.map((host) => startService(t, host)));
  const type = async (line: string): Promise<string> => {
    const env = localAccess(canary.paths)?.variables ?? {};
    const words = harmless(line).trim().split(' ').slice(1);
    const { exitCode, stdout, stderr } = await lockstep(words, { env });
    assert.equal(exitCode, 0, stderr);
    return String(stdout);
  };

  const address = `127.0.0.1:${await freePortRun(2)}`;
  const { token } = await canary.init({ notify: webhook.url, address });
  await type('lockstep reboot groups set web --soak 1s --canary-for 3s');
  await Promise.all(
    hosts.map((host, at) => {
      write(host.root, { [`boot/vmlinuz-${good}`]: '', 'proc/sys/kernel/osrelease': good });
      const options = ['--source', 'file:/run/reboot-required', '--check', services[at]];
      const quickly = ['--poll', '1s', '--verify-within', '3s'];
      return host.join('-', [...host.pretence, ...options, ...quickly], token);
    }),
  );

  install(canary, bad);
  await goesDown(canary);
  install(follower, bad);
  await boot(canary, bad);

  const [[status], [shown]] = [codeOf(failure), codeOf(failure, 'output')];
  let printed = '';
  const matches = async () => {
    printed = await type(status);
    return isShown(printed, shown);
  };
  await until(`the status is\n${shown}`, matches, { describe: () => printed });

  const messageOf = (kind: string) =>
    until(`the webhook gets "${kind}"`, () => webhook.messages.find((one) => one.kind === kind));
  const withoutRandomId = (text: string) => text.replace(/-\w+",\n/, '",\n');
  assertShown(
    withoutRandomId(`${JSON.stringify(await messageOf('failed'), undefined, 2)}\n`),
    withoutRandomId(codeOf(webhooks, 'json')[0]),
  );
  await messageOf('version blocked');

  await boot(canary, good);
  await until('the canary has released its slot', async () =>
    (await type(status)).includes('0 holding a slot'),
  );
  assert.ok(!hosts.some((host) => existsSync(host.path('went'))), 'no host boots the bad kernel');

  install(canary, fixed);
  // Skips the five minutes that a host waits after a failed attempt.
  await type('lockstep reboot now web-1');
  await goesDown(canary);
  install(follower, fixed);
  await boot(canary, fixed);
  await goesDown(follower);
});
