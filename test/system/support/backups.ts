import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { Client, type RangeReply } from '@lockstep/client';
import { harmless } from '../../support/processes/machine-guard.ts';
import { lockstep, temporaryDirectory } from '../../support/processes/processes.ts';
import {
  type MemberPlan,
  MemberProcess,
  startCluster,
} from '../../support/processes/real-cluster.ts';

/** Small segments, because a new data directory is then created faster. */
const smallSegments = { LOCKSTEP_WAL_SEGMENT_BYTES: '1048576' };
const page = new URL('../../../docs/operate/backup.md', import.meta.url);

/** Returns the shell commands in a section of the backup documentation. */
export function commandsOf(heading: string): string[] {
  const [, after = ''] = readFileSync(page, 'utf8').split(`\n## ${heading}\n`);
  const [section = ''] = after.split('\n## ');
  const blocks = [...section.matchAll(/^```(?:sh|console)\n([\s\S]*?)^```$/gm)].map(
    ([, text = '']) => text,
  );
  const commands = blocks.join('').trim().split('\n');
  assert.ok(commands.length > 0 && commands.every((line) => line.startsWith('lockstep ')), heading);
  return commands;
}

export const offline = (words: readonly string[]) => lockstep(words, { variables: smallSegments });

/** Runs a command from the documentation, with replaced addresses and paths. */
export async function typeCommand(
  line: string,
  directory: string,
  replaced: Readonly<Record<string, string>> = {},
) {
  let typed = line;
  for (const [from, to] of Object.entries(replaced)) typed = typed.replaceAll(from, to);
  const [, ...words] = harmless(typed).split(' ');
  return lockstep(words, {
    directory,
    variables: { ...smallSegments, LOCKSTEP_ENDPOINTS: replaced.ENDPOINTS ?? '' },
  });
}

export async function readAll(endpoints: string | string[], prefix = ''): Promise<RangeReply> {
  await using client = new Client({ endpoints });
  return await client.range({ prefix });
}

/** Returns keys and values with their modRevisions. */
export const pairs = ({ kvs }: RangeReply) =>
  kvs.map(({ key, value, modRevision }) => [key, value, modRevision]);

/** Starts a cluster, writes some keys and a lease, and saves a snapshot. */
export async function saved(t: TestContext, members = 1) {
  const cluster = await startCluster(t, members);
  const directory = temporaryDirectory();
  const file = join(directory, 'backup.snap');
  await using client = new Client({ endpoints: cluster.endpoints });
  const lease = await client.leases.grant({ ttl: 600 });
  for (const key of ['a', 'b', 'c']) await client.put(key, `1 of ${key}`);
  await client.put('b', '2 of b');
  await client.put('leased', '1', { lease: lease.id });
  const endpoints = ['--endpoints', cluster.endpoints.join()];
  const { code, stderr } = await lockstep(['snapshot', 'save', file, ...endpoints]);
  assert.deepEqual([code, stderr], [0, '']);
  return {
    cluster,
    directory,
    file,
    endpoints,
    leaseId: lease.id,
    before: await readAll(cluster.endpoints),
  };
}

export function serveRestored(plan: MemberPlan, dataDir: string): MemberProcess {
  // The directory contains the cluster's membership, so the plan's initial cluster is omitted.
  return new MemberProcess({
    ...plan,
    dataDir,
    initialCluster: `${plan.name}=${plan.peerAddress}`,
  });
}
