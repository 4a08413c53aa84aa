/** Debian's nginx and the packaged poller on a container host, set up as in the manual. */
import type { Guest } from './guest.ts';
import { nginxUpstream, startNginxPoller } from './manual.ts';

export const nginxHostNumber = 100;

const serverList = '/etc/nginx/lockstep.servers';

export async function installNginx(host: Guest, servers: readonly Guest[]): Promise<void> {
  await host.write(serverList, servers.map(({ address }) => `server ${address}:8080;\n`).join(''));
  const site = 'server { listen 80; location / { proxy_pass http://web; } }\n';
  await host.write('/etc/nginx/sites-available/default', nginxUpstream + site);
  await host.run(`systemctl enable --now nginx\n${startNginxPoller}`);
}

/** Returns `UP` or `DOWN` for the name of each server. */
export async function nginxStates(
  host: Guest,
  servers: readonly Guest[],
): Promise<Map<string, string>> {
  const list = await host.run(`cat ${serverList}`);
  const stateOf = ({ address }: Guest) => (list.includes(` ${address}:8080;`) ? 'UP' : 'DOWN');
  return new Map(servers.map((guest) => [guest.name, stateOf(guest)]));
}
