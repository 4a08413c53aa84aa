/**
 * Measures what one reboot costs its agent and the coordinator among many hosts, beside the latest
 * release: their CPU time, and the bytes between them and a real member.
 *
 * node --conditions=lockstep-source test/bench/fleet-reboot.ts HOSTS...
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Host } from '@lockstep/reboot-coordinator';
import { writeHost } from '../../recipes/reboot-coordinator/test/support/written-fleet.ts';
import { releasedVersion } from '../released/version.ts';
import { TcpProxy } from '../support/network/tcp-proxy.ts';
import { startCluster } from '../support/processes/real-cluster.ts';
import { present, type Version } from '../support/versions.ts';

const reboots = 100;
const rounds = 3;
const done = async () => ({ isDone: true }) as const;

/** Returns a host that always has a newer version installed. */
function hostIn(boot: number, goDown: () => void): Host {
  return {
    bootId: async () => `boot ${boot}`,
    version: async () => `v${boot}`,
    needsReboot: async () => ({ needed: 'yes', reason: 'a kernel', target: `v${boot + 1}` }),
    drain: done,
    undrain: done,
    check: async () => ({ isGreen: true }),
    reboot: () => {
      setImmediate(goDown);
      return done();
    },
  };
}

async function measure({ client: library, rebootCoordinator }: Version, hosts: number) {
  const undo: (() => unknown)[] = [];
  const [address = ''] = (await startCluster({ after: (one) => undo.push(one) }, 1)).endpoints;
  const proxy = await TcpProxy.start(address);
  undo.push(() => proxy.close());
  const client = new library.Client({ endpoints: [proxy.address], learnEndpoints: false });
  const over = new AbortController();
  undo.push(
    () => client.close({ drainMs: 0 }),
    () => over.abort(),
  );
  const operator = new rebootCoordinator.Operator(client, { by: 'bench' });
  await operator.setGroup('web', { limit: { count: 1 }, soakMs: 0 });
  for (let from = 0; from < hosts; from += 100) {
    const ids = Array.from({ length: Math.min(100, hosts - from) }, (_, at) => `host-${from + at}`);
    await Promise.all(ids.map((id) => writeHost(client, { id, group: 'web' })));
  }
  void new rebootCoordinator.Coordinator(client).run(over.signal);
  await sleep(1_000);
  let boot = 0;
  const run = async (): Promise<void> => {
    for (let count = 0; count < reboots; count++) {
      const down = new AbortController();
      const host = hostIn(boot++, () => down.abort());
      await new rebootCoordinator.Agent(client, { id: 'real', group: 'web', host }).run(
        down.signal,
      );
    }
  };
  await run();
  const [cpu, bytes] = [process.cpuUsage(), proxy.bytes];
  await run();
  const { user, system } = process.cpuUsage(cpu);
  const result = {
    ms: (user + system) / 1000 / reboots,
    kB: (proxy.bytes - bytes) / 1000 / reboots,
  };
  for (const one of undo.reverse()) await one();
  return result;
}

const versions = [await releasedVersion(), present];
for (const hosts of process.argv.slice(2).map(Number)) {
  for (let round = 0; round < rounds; round++) {
    for (const version of versions) {
      const { ms, kB } = await measure(version, hosts);
      console.log(
        `${hosts} hosts, ${version.name}: ${ms.toFixed(1)} ms of CPU time and ${kB.toFixed(1)} kB for a reboot`,
      );
    }
  }
}
process.exit(0);
