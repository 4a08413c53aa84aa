/**
 * Measures how long a fleet has no coordinator, and the bytes between the fleet and a real member
 * in that time.
 *
 * node --conditions=lockstep-source test/bench/fleet-election.ts HOSTS...
 */

import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@lockstep/client';
import { Election } from '@lockstep/election';
import { coordinate, Operator } from '@lockstep/reboot-coordinator';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import { connectedAgent, soaked } from '../support/connected-agent.ts';
import { TcpProxy } from '../support/network/tcp-proxy.ts';
import { startCluster } from '../support/processes/real-cluster.ts';

const keys = new FleetKeys();
const connections = 20;

async function measure(hosts: number, end: 'is stopped' | 'loses power'): Promise<void> {
  const undo: (() => unknown)[] = [];
  const [address = ''] = (await startCluster({ after: (one) => undo.push(one) }, 1)).endpoints;
  const [shared, own] = [await TcpProxy.start(address), await TcpProxy.start(address)];
  undo.push(
    () => shared.close(),
    () => own.close(),
  );
  const clientAt = (at: string) => {
    const client = new Client({ endpoints: [at], learnEndpoints: false });
    undo.push(() => client.close({ drainMs: 0 }));
    return client;
  };
  const client = clientAt(address);
  const operator = new Operator(client, { by: 'bench' });
  await operator.setGroup('web', { limit: { count: 1 }, decommissionAfterMs: 3_600_000 });
  for (let at = 0; at < hosts; at++) {
    const id = `host-${at}`;
    const record = {
      id,
      group: 'web',
      via: 'agent',
      state: 'idle',
      since: 0,
      bootId: 'one',
      ...soaked,
    };
    await Promise.all([
      client.put(keys.host(id), JSON.stringify(record)),
      client.put(keys.alive(id), JSON.stringify(connectedAgent)),
    ]);
  }
  const [first, others] = [new AbortController(), new AbortController()];
  setMaxListeners(0, others.signal);
  const stand = (at: Client, identity: string, { signal }: AbortController) =>
    coordinate(at, { identity, signal, onTrouble: () => {} }).catch(() => {});
  void stand(clientAt(own.address), 'first', first);
  await sleep(1_000);
  const clients = Array.from({ length: connections }, () => clientAt(shared.address));
  for (let at = 1; at < hosts; at++)
    void stand(clients[at % connections] ?? client, `host-${at}`, others);
  await sleep(20_000);
  const candidates = (await new Election(client, keys.coordinator).candidates()).length;
  const [began, bytesBefore] = [performance.now(), shared.bytes];
  if (end === 'loses power') own.silence();
  first.abort();
  // The new coordinator ends this pause when it has read all hosts.
  await sleep(100);
  await operator.pause('fleet', 'bench', { forMs: 1 });
  while ((await client.get(keys.fleetPause)) !== undefined) await sleep(20);
  const seconds = ((performance.now() - began) / 1000).toFixed(1);
  const kilobytes = Math.round((shared.bytes - bytesBefore) / 1000);
  console.log(
    `${hosts} hosts, ${candidates} candidates, the coordinator ${end}: ${seconds} s, ${kilobytes} kB`,
  );
  others.abort();
  for (const one of undo.reverse()) await one();
}

for (const hosts of process.argv.slice(2).map(Number)) {
  for (const end of ['is stopped', 'loses power'] as const) await measure(hosts, end);
}
process.exit(0);
