/** HAProxy and keepalived on container hosts, set up as in the manual. */
import { setTimeout as sleep } from 'node:timers/promises';
import { codeOf } from '../manual/blocks.ts';
import { installExtraPackages } from './extra-packages.ts';
import type { Guest } from './guest.ts';
import { haproxyConfiguration } from './manual.ts';
import { floatAddress, outside } from './network.ts';

export const floatingAddress = '10.0.0.100';

/**
 * @param debs a directory with the packages haproxy, keepalived and curl, and their dependencies.
 */
export async function installBalancers(
  hosts: readonly Guest[],
  servers: readonly Guest[],
  debs: string,
): Promise<void> {
  await installExtraPackages(hosts, debs);
  await Promise.all(hosts.map((host) => configure(host, servers)));
}

async function configure(host: Guest, servers: readonly Guest[]): Promise<void> {
  const lines = servers.map(({ name, address }) => `  server ${name} ${address}:8080\n`);
  const haproxy = haproxyConfiguration
    .replace(`${outside}:80\n`, ':80\n')
    .replaceAll(`${outside}:`, `${host.address}:`)
    .replace(/( {2}server .*\n)+/, lines.join(''));
  await host.write('/etc/haproxy/haproxy.cfg', haproxy);
  const [keepalived] = codeOf('docs/reboots/haproxy.md: keepalived', 'text');
  await host.write('/etc/keepalived/notify', '#!/bin/sh\necho $3 >/run/vrrp\n', '755');
  await host.write(
    '/etc/keepalived/keepalived.conf',
    keepalived.replace('nopreempt', '$&\n  notify /etc/keepalived/notify'),
  );
  await host.run('systemctl restart haproxy; systemctl enable --now keepalived');
  void followElection(host);
}

/**
 * A container cannot configure its network, so the test moves the address to the host that
 * keepalived elects.
 */
async function followElection(host: Guest): Promise<never> {
  for (let hasAddress = false; ; await sleep(200)) {
    const isMaster = (await host.run('cat /run/vrrp').catch(() => '')) === 'MASTER';
    if (isMaster !== hasAddress)
      await floatAddress(isMaster ? 'add' : 'delete', floatingAddress, host.address);
    hasAddress = isMaster;
  }
}
