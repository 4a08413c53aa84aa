/** A fleet's records, written by hand, and the parts of the console's Fleet page. */

import type { Client } from '@lockstep/client';
import type { HostRecord } from '@lockstep/reboot-coordinator';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import type { Locator, Page } from 'playwright-core';
import { connectedAgent, soaked } from '../../support/connected-agent.ts';

export const keys = new FleetKeys();

export function hostOf(id: string, more: Partial<HostRecord> = {}): HostRecord {
  return {
    id,
    group: 'web',
    via: 'agent',
    state: 'idle',
    since: Date.now(),
    version: '6.1',
    ...soaked,
    ...more,
  };
}

/** Declares the group web, and writes hosts whose agents are connected. */
export async function registerHosts(client: Client, hosts: readonly HostRecord[]): Promise<void> {
  await client.put(keys.group('web'), '{"limit":{"count":1}}');
  for (const host of hosts) {
    await client.put(keys.alive(host.id), JSON.stringify(connectedAgent));
    await client.put(keys.host(host.id), JSON.stringify(host));
  }
}

export function group(page: Page, name: string): Locator {
  return page.getByRole('region', { name: `Group ${name}` });
}

export function details(page: Page): Locator {
  return page.getByRole('region', { name: 'Host', exact: true });
}
