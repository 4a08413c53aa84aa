/**
 * Follows the first page on reboots with real agents and HAProxy, and compares the outputs that it
 * shows.
 */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { hostname, release } from 'node:os';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { localAccess } from '../../../cli/src/reboots/setup/local-credentials.ts';
import { lockstep } from '../../support/command.ts';
import { freePortRun } from '../../support/network/ports.ts';
import { write } from '../../support/processes/installed-package.ts';
import { harmless } from '../../support/processes/machine-guard.ts';
import { http, until } from '../../support/processes/processes.ts';
import { SetupHost } from '../support/setup-host.ts';
import { codeOf } from './blocks.ts';
import { assertShown, isShown, linesOf } from './output.ts';
import { Running } from './shell.ts';

const page = 'docs/reboots/rolling-reboots.md';
const setUp = `${page}: Set up a fleet`;
const tryIt = `${page}: Try it`;

/** Serves as the webhook, or as the service of a host. Returns its address. */
async function startWeb(t: TestContext): Promise<string> {
  const server = createServer((_, response) => response.end());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('the first page on reboots leads to a fleet, and shows what its commands print', async (t) => {
  const port = await freePortRun(6);
  const [store, statistics, front] = [0, 2, 3].map((at) => `127.0.0.1:${port + at}`);
  const servers = await Promise.all(
    ['web-1', 'web-2'].map(async (name, at) => ({
      name,
      host: new SetupHost(t, name),
      service: await startWeb(t),
      agentPort: port + 4 + at,
    })),
  );
  const first = servers[0].host;
  const type = async (line: string): Promise<string> => {
    const env = localAccess(first.paths)?.variables ?? {};
    const { exitCode, stdout, stderr } = await lockstep(harmless(line).trim().split(' ').slice(1), {
      env,
    });
    assert.equal(exitCode, 0, stderr);
    return String(stdout)
      .replaceAll(release(), '6.1.0-31-amd64')
      .replace(`@${hostname()}`, '@web-1');
  };
  const [, , status] = codeOf(setUp);
  const [ofInit, ofJoin, ofStatus] = codeOf(setUp, 'output');

  const [above, ofPage] = codeOf(setUp, 'text')[0].split('\n\n');
  const configuration = [
    `listen web\n  mode http\n  bind ${front}`,
    above,
    ...servers.map((one) => `  server ${one.name} ${one.service} agent-port ${one.agentPort}`),
    ofPage.replace('10.0.0.1:8404', statistics),
  ];
  write(first.root, { 'haproxy.cfg': configuration.join('\n') });
  const path = { PATH: `${process.env.PATH}:/usr/sbin` };
  const haproxy = new Running('exec haproxy -db -f haproxy.cfg', first.root, path);
  t.after(() => haproxy.stop('SIGKILL'));
  const request = async () => (await http(front, '/')).status;
  await until('HAProxy serves', async () => (await request()) === 200);
  const statuses = new Set();
  let isSetUp = false;
  const load = (async () => {
    for (; !isSetUp; await sleep(50)) statuses.add(await request().catch(String));
  })();
  t.after(() => {
    isSetUp = true;
  });

  const webhook = `http://${await startWeb(t)}`;
  const balancer = [`http://${statistics}/`];
  const created = await first.init({ notify: webhook, address: store, balancer });
  const { token } = created;
  assertShown(
    linesOf(created).replace(token, 'TOKEN').replace(webhook, 'https://chat.example'),
    ofInit,
  );
  // Shorter than the default, but long enough for HAProxy's next agent check.
  await type('lockstep reboot groups set web --soak 6s');

  const [, joined] = await Promise.all(
    servers.map(({ host, service, agentPort }) => {
      const options = ['--serves', `http://${service}/health`, '--agent-check', `${agentPort}`];
      return host.join('-', [...host.pretence, ...options], token);
    }),
  );
  assertShown(linesOf(joined), ofJoin);

  const shows = async (line: string, shown: string): Promise<void> => {
    let printed = '';
    const matches = async () => {
      printed = await type(line);
      return isShown(printed, shown);
    };
    await until(`"${line.trim()}" prints\n${shown}`, matches, { describe: () => printed });
  };
  await shows(status, ofStatus);
  isSetUp = true;
  await load;
  assert.deepEqual([...statuses], [200]);

  const [ofOrder, ofRebooting] = codeOf(tryIt, 'output');
  assertShown(await type(codeOf(tryIt)[0]), ofOrder);
  await shows(status, ofRebooting);
});
