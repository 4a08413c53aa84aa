/** Caddy in front of two guests. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { Server } from '../../support/processes/server.ts';
import type { Guest } from './guest.ts';
import { caddyConfiguration } from './manual.ts';
import { outside } from './network.ts';

export async function startCaddy(): Promise<Server> {
  const folder = temporaryDirectory();
  const file = join(folder, 'Caddyfile');
  // A busy guest may need more than the default of five seconds.
  writeFileSync(file, caddyConfiguration.replace('health_uri', 'health_timeout 25s\n$&'));
  const caddy = new Server({
    name: 'Caddy',
    address: `${outside}:80`,
    executable: '/usr/bin/env',
    args: [`HOME=${folder}`, 'caddy', 'run', '--config', file],
    isReady: () => metrics().then(Boolean, () => false),
  });
  await caddy.run();
  return caddy;
}

/** Returns `UP` or `DOWN` for the name of each guest. Caddy updates these every ten seconds. */
export async function upstreamStates(guests: readonly Guest[]): Promise<Map<string, string>> {
  const text = await metrics();
  const isHealthy = (address: string) => text.includes(`healthy{upstream="${address}:8080"} 1`);
  return new Map(guests.map(({ name, address }) => [name, isHealthy(address) ? 'UP' : 'DOWN']));
}

async function metrics(): Promise<string> {
  const headers = { origin: 'http://127.0.0.1:2019' };
  return (await fetch('http://127.0.0.1:2019/metrics', { headers })).text();
}
