/** HAProxy in front of the guests, and a user who sends requests through it. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { Server } from '../../support/processes/server.ts';
import type { Guest } from './guest.ts';
import { haproxyConfiguration } from './manual.ts';
import { outside } from './network.ts';

const requestPauseMs = 200;
const requestMsMax = 90_000;

/** SIGUSR2 reloads the balancer. It uses its address also towards the guests. */
export async function startBalancer(
  guests: readonly Guest[],
  { own = outside, asksAgents = true } = {},
): Promise<Server> {
  const servers = guests.map(
    ({ name, address }) => `  server ${name} ${address}:8080 source ${own}\n`,
  );
  if (guests.length === 1) {
    // Requests need a server while the only guest reboots, and this one is cheaper than a second
    // guest.
    const spare = createServer((_, response) => response.end());
    await once(spare.listen(8080, outside), 'listening');
    servers.push(`  server spare ${outside}:8080 backup\n`);
  }
  const file = join(temporaryDirectory(), 'haproxy.cfg');
  const configuration = haproxyConfiguration
    // A busy guest may need more than the default of two seconds.
    .replace('defaults\n', 'defaults\n  timeout check 20s\n')
    .replace(' agent-check', asksAgents ? '$&' : '')
    .replaceAll(`${outside}:`, `${own}:`)
    .replace(/( {2}server .*\n)+/, servers.join(''));
  writeFileSync(file, configuration);
  const balancer = new Server({
    name: 'HAProxy',
    address: `${own}:80`,
    executable: '/usr/sbin/haproxy',
    args: ['-W', '-db', '-f', file],
    isReady: async () => (await serverStates(own)).size > 0,
  });
  await balancer.run();
  return balancer;
}

/** Returns `UP`, `DOWN`, `DRAIN` or `MAINT` for the name of each server. */
export async function serverStates(balancer = outside): Promise<Map<string, string>> {
  const table = Buffer.concat(await connect(9999, balancer).end('show stat\n').toArray());
  const rows = table.toString().match(/^web,.*/gm) ?? [];
  const fields = rows.map((row) => row.split(','));
  const stateOf = ([status = '', weight]: readonly string[]): string =>
    weight === '0' && status.startsWith('UP') ? 'DRAIN' : (status.split(' ')[0] ?? '');
  return new Map(fields.map((row) => [row[1] ?? '', stateOf(row.slice(17))]));
}

export async function setServerState({ name }: Guest, state: 'maint' | 'ready'): Promise<void> {
  await connect(9999, outside).end(`set server web/${name} state ${state}\n`).toArray();
}

export class Requests {
  count = 0;
  /** The status or the error of each request that has failed. */
  readonly failures: string[] = [];

  /** Sends one request after another until the process exits. */
  async send(balancer = outside, path = '/', init: RequestInit = {}): Promise<never> {
    for (; ; await sleep(requestPauseMs)) {
      const signal = AbortSignal.timeout(requestMsMax);
      const result = await fetch(`http://${balancer}${path}`, {
        signal,
        headers: { connection: 'close' },
        ...init,
      })
        // An answer that is cut makes this fail.
        .then((response) => response.text().then(() => response.status))
        .catch((error: Error) => `${path}: ${error.cause ?? error}`);
      this.count += 1;
      if (result !== 200) this.failures.push(`${Math.round(process.uptime())} s: ${result}`);
    }
  }
}
