/** Web servers with real agents behind HAProxy, set up by the manual's recipes. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { haproxySocket } from '../../released/haproxy-script.ts';
import { lockstep } from '../../support/command.ts';
import { freePorts } from '../../support/network/ports.ts';
import { http, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { isListening, Server } from '../../support/processes/server.ts';
import { codeOf } from '../manual/blocks.ts';
import { FakeHost } from './fake-host.ts';

export const withinMs = 240_000;
const forHaproxy = 'docs/reboots/haproxy.md: Web servers behind HAProxy';
const forHttp = 'docs/reboots/load-balancers.md: Load balancers with HTTP health checks';

/** A server that responds with 503 for some seconds after its start, and keeps idle connections. */
function webServer(port: number) {
  let readyAt = 0;
  const own = {
    /** The time that a request takes. */
    requestMs: 100,
    healthMs: 0,
    /** Ends the requests for `/download`. */
    downloads: [] as (() => void)[],
    onStart: () => {},
    start: () => {
      readyAt = Date.now() + 3_000;
      own.onStart();
      return once(server.listen(port, '127.0.0.1'), 'listening');
    },
    kill: async () => {
      server.close();
      server.closeAllConnections();
    },
  };
  const server = createServer({ keepAliveTimeout: 0 }, async ({ url }, response) => {
    if (url === '/download') return own.downloads.push(() => response.end());
    await sleep(url === '/health' ? own.healthMs : own.requestMs);
    return response.writeHead(Date.now() < readyAt ? 503 : 200).end();
  });
  return own;
}

export interface SitePlan {
  /** Default 2. */
  readonly size?: number;
  /**
   * How the agents learn what HAProxy does. With `http`, it asks their health ports. Default
   * `page`.
   */
  readonly behind?: 'page' | 'guesses' | 'http';
  /** Further options of the agents. */
  readonly options?: string;
  /** Replaces the blocks of the recipe for the agents. */
  readonly blocks?: readonly string[];
  /** Changes the configuration of the balancer. */
  readonly configure?: (text: string) => string;
  /** The login of the statistics page, such as `ann:secret@`. */
  readonly login?: string;
}

export async function startSite(t: TestContext, plan: SitePlan = {}) {
  const { size = 2, behind = 'page', options = '', configure = String, login = '' } = plan;
  const { endpoints } = await startCluster(t, 1);
  const variables = { LOCKSTEP_ENDPOINTS: endpoints.join(',') };
  const reboot = async (...words: string[]) => {
    const { exitCode, stdout } = await lockstep(['reboot', ...words], { env: variables });
    return { code: exitCode, stdout: String(stdout) };
  };
  const [front = 0, admin = 0, page = 0, ...free] = await freePorts(3 + 2 * size);
  const [ports, agentPorts] = [free.slice(0, size), free.slice(size)];
  const applications = ports.map(webServer);
  await Promise.all(applications.map((application) => application.start()));
  const hosts = applications.map((application, at) => {
    const agentCheck = behind === 'http' || plan.blocks ? '' : `--agent-check ${agentPorts[at]} `;
    const adapt = (text: string) =>
      text
        .replace('10.0.0.1/9999', `127.0.0.1/${admin}`)
        .replaceAll(':8080', `:${ports[at]}`)
        .replace(/8081 --balancer-delay \S+/, `${agentPorts[at]} --balancer-delay 7s`)
        .replace('--serves', `${agentCheck}${options && `${options} `}$&`);
    const section = behind === 'http' ? forHttp : forHaproxy;
    const own = { endpoints, section, blocks: plan.blocks, scripts: ['balancer'], adapt };
    return new FakeHost(t, { name: `web-${at + 1}`, ...own, application });
  });
  const all = { front, admin, page, ports, agentPorts };
  const balancer = await startBalancer(t, configure(configurationOf(behind, all)), front);
  const pages = behind === 'page' ? ['--balancer', `http://${login}127.0.0.1:${page}/`] : [];
  await reboot('groups', 'set', 'web', '--limit', '1', '--soak', '2s', '--no-canary', ...pages);
  for (const host of hosts) host.startAgent();
  const address = `127.0.0.1:${front}`;
  const describe = () => hosts.map((host) => host.describe()).join('\n');
  const status = async () => JSON.parse((await reboot('status', '--output', 'json')).stdout);
  const site = {
    ...{
      hosts,
      applications,
      agentPorts,
      page,
      balancer,
      address,
      variables,
      reboot,
      describe,
      status,
    },
    askBalancer: async (line: string) =>
      (await connect(admin, '127.0.0.1').end(`${line}\n`).toArray()).join(''),
    until: (what: string, probe: () => unknown) =>
      until(what, () => sleep(500).then(probe), { withinMs, describe }),
    /** Resolves when the text of `status` matches. */
    shows: (text: RegExp) =>
      site.until(`status shows ${text}`, async () => text.test((await reboot('status')).stdout)),
    untilUp: () =>
      site.until('all hosts are up', async () => {
        const [group] = (await status()).groups;
        return group.hosts === size && group.taken === 0 && (await reboot('patched')).code === 0;
      }),
    untilPatched: () =>
      site.until(
        'the fleet is patched',
        async () =>
          hosts.every(({ reboots }) => reboots.length === 1) &&
          (await reboot('patched')).code === 0,
      ),
    /**
     * Sends requests until the returned function is called, which resolves with those that have
     * failed.
     */
    load(users = 2) {
      const statuses: unknown[] = [];
      let isOver = false;
      const user = async (): Promise<void> => {
        for (; !isOver; await sleep(20))
          statuses.push(await http(address, '/').then(({ status }) => status, String));
      };
      const running = Array.from({ length: users }, user);
      const stop = async () => {
        isOver = true;
        await Promise.all(running);
        const failed = statuses.filter((one) => one !== 200);
        t.diagnostic(`${failed.length} of ${statuses.length} requests failed`);
        return failed;
      };
      t.after(() => (isOver ? undefined : stop()));
      return stop;
    },
  };
  return site;
}

function configurationOf(behind: string, { front, admin, page, ports, agentPorts }): string {
  const asked = behind === 'http' ? 'no-agent-check port' : 'agent-port';
  const servers = ports.map(
    (port, at) => `  server web-${at + 1} 127.0.0.1:${port} ${asked} ${agentPorts[at]}\n`,
  );
  return (haproxySocket + codeOf(forHaproxy, 'text')[0])
    .replace('10.0.0.1:9999', `127.0.0.1:${admin}`)
    .replace('10.0.0.1:80\n', `127.0.0.1:${front}\n`)
    .replace('10.0.0.1:8404', `127.0.0.1:${page}`)
    .replace('timeout server 30s', 'timeout server 5m')
    .replace(/( {2}server .*\n?)+/, servers.join(''));
}

async function startBalancer(t: TestContext, text: string, port: number) {
  const file = join(temporaryDirectory(), 'haproxy.cfg');
  writeFileSync(file, `${text}\n`);
  const server = new Server({
    name: 'HAProxy',
    address: `127.0.0.1:${port}`,
    executable: '/usr/sbin/haproxy',
    args: ['-W', '-db', '-f', file],
    isReady: () => isListening({ port }),
  });
  t.after(() => server.stop());
  await server.run();
  return {
    /** Reloads HAProxy with a changed configuration. */
    reload(change: (text: string) => string = String) {
      writeFileSync(file, `${change(text)}\n`);
      server.program.kill('SIGUSR2');
    },
  };
}
