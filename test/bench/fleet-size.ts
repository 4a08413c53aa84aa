/**
 * Measures how the CPU time of `lockstep reboot status` and of a grant depends on the number of
 * hosts and groups. The hosts are written records, and each group is its own canary.
 *
 *   npm run bench:fleet [-- [--released] HOSTS...]
 */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { parseArgs, promisify } from 'node:util';
import { Client } from '@lockstep/client';
import type { HostRecord } from '@lockstep/reboot-coordinator';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import { writeHost } from '../../recipes/reboot-coordinator/test/support/written-fleet.ts';
import { freePorts } from '../support/network/ports.ts';
import { builtCommand } from '../support/processes/built-command.ts';
import { Program } from '../support/processes/processes.ts';
import { startCluster } from '../support/processes/real-cluster.ts';
import { comparedCommand } from './compared-release.ts';
import { concurrently } from './concurrently.ts';
import { median } from './statistics.ts';

const hourMs = 3_600_000;
const msPerTick = 10;
const writers = 200;
const [warmUpGrants, measuredGrants] = [150, 300];
const keys = new FleetKeys();

const groupName = (at: number): string => `group-${at}`;

/** One host is in its canary period for v2, and all others are waiting for it. */
async function writeFleet(client: Client, hosts: number, groups: number): Promise<void> {
  await concurrently(groups, writers, (at) => {
    const policy = { limit: { count: 1 }, canary: groupName(at), canaryForMs: hourMs };
    return client.put(keys.group(groupName(at)), JSON.stringify(policy));
  });
  await concurrently(hosts, writers, (at) => {
    const now = Date.now();
    const request = { at: now, reason: 'a new kernel', isAsking: true, target: 'v2' };
    const phase: Partial<HostRecord> =
      at === 0
        ? { state: 'done', version: 'v2', running: { version: 'v2', since: now } }
        : { state: 'waiting', version: 'v1', request };
    return writeHost(client, { id: `host-${at}`, group: groupName(at % groups), ...phase });
  });
}

async function statusMs(command: string, endpoint: string): Promise<number> {
  const words = [process.execPath, command, 'reboot', 'status', '--endpoints', endpoint];
  const script = 'TIMEFORMAT="%3U %3S"; time "$@" >/dev/null';
  const { stderr } = await promisify(execFile)('bash', ['-c', script, 'bash', ...words]);
  const [user = 0, system = 0] = stderr.trim().split(/\s+/).slice(-2).map(Number);
  return 1_000 * (user + system);
}

/** Lets every group pass v2, then finishes one reboot at a time and waits for the next grant. */
async function grantMs(command: string, client: Client, endpoint: string, groups: number) {
  const passes = JSON.stringify({ passes: [{ version: 'v2', updatedAt: 1, healthyMs: hourMs }] });
  await concurrently(groups, writers, (at) => client.put(keys.passes(groupName(at)), passes));
  const watch = client.watch({ prefix: keys.hosts });
  await watch.ready();
  const listen = `127.0.0.1:${await freePorts(1)}`;
  const words = ['reboot', 'serve', '--listen', listen, '--endpoints', endpoint];
  const coordinator = new Program(words, { command });
  const cpuMs = (): number => {
    const fields = readFileSync(`/proc/${coordinator.pid}/stat`, 'utf8').split(') ')[1].split(' ');
    return msPerTick * (Number(fields[11]) + Number(fields[12]));
  };
  const holders: HostRecord[] = [];
  const waiting = new Map<string, number>();
  for await (const { value } of client.scan({ prefix: keys.hosts })) {
    const { group, state } = JSON.parse(value);
    if (state === 'waiting') waiting.set(group, (waiting.get(group) ?? 0) + 1);
  }
  let [granted, finished, beganMs] = [0, 0, 0];
  for await (const { value } of watch) {
    const host: HostRecord = JSON.parse(value);
    if (host.state !== 'granted') continue;
    waiting.set(host.group, (waiting.get(host.group) ?? 0) - 1);
    if (waiting.get(host.group) !== 0) holders.push(host);
    if (++granted < groups) continue;
    if (finished === warmUpGrants) beganMs = cpuMs();
    if (finished++ === warmUpGrants + measuredGrants) break;
    const { request, grant, ...done } = holders.shift();
    const running = { version: 'v2', since: Date.now() };
    await client.put(
      keys.host(done.id),
      JSON.stringify({ ...done, state: 'done', version: 'v2', running }),
    );
  }
  const usedMs = cpuMs() - beganMs;
  coordinator.kill('SIGKILL');
  return usedMs / measuredGrants;
}

async function measure(command: string, hosts: number, groups: number, runs: number) {
  const undo: (() => unknown)[] = [];
  const [endpoint = ''] = (await startCluster({ after: (one) => undo.push(one) }, 1, [])).endpoints;
  const client = new Client({ endpoints: endpoint });
  await writeFleet(client, hosts, groups);
  const statuses: number[] = [];
  for (let run = 0; run < runs; run++) statuses.push(await statusMs(command, endpoint));
  const grant = await grantMs(command, client, endpoint, groups);
  await client.close();
  for (const one of undo.reverse()) await one();
  return { status: median(statuses), grant };
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { released: { type: 'boolean' } },
});
const command = values.released ? await comparedCommand() : builtCommand;
console.log('| hosts | groups | status | a grant |\n| --: | --: | --: | --: |');
for (const hosts of positionals.length > 0 ? positionals.map(Number) : [1_000, 10_000]) {
  for (const groups of [5, 500]) {
    const { status, grant } = await measure(command, hosts, groups, values.released ? 1 : 3);
    console.log(`| ${hosts} | ${groups} | ${status.toFixed(0)} ms | ${grant.toFixed(1)} ms |`);
  }
}
process.exit(0);
