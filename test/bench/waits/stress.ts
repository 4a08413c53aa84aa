/** Requests that cost much time or memory, on members with a small heap. */
import { tmpdir } from 'node:os';
import { at, startCluster } from '../clusters.ts';
import { lockstep } from '../lockstep.ts';
import type { Cluster } from '../model.ts';
import { fill } from '../one-member.ts';
import { call } from './call.ts';
import type { Measure, Outcome } from './measure.ts';
import { OtherClient, type OtherClientOptions } from './other-client.ts';
import { printRow } from './rows.ts';
import type { StressRow } from './stress-row.ts';

const heapMebibytes = 512;

/** Runs a row with new members. */
export async function stress(
  measure: Measure,
  row: StressRow,
  operation: OtherClientOptions['operation'],
): Promise<void> {
  const system = lockstep([`--max-old-space-size=${heapMebibytes}`, ...measure.nodeArguments]);
  const keys = row.keys ?? 0;
  const cluster = await startCluster(system, row.members ?? 1, tmpdir());
  let other: OtherClient | undefined;
  try {
    const [leader] = cluster.endpoints;
    await fill(system, { endpoint: leader }, [0, keys]);
    await row.prepare?.(leader);
    const pid = await leaderPid(cluster);
    other = new OtherClient({ endpoints: [leader], operation });
    const run = (): Promise<Outcome> => row.run(cluster.endpoints);
    printRow(keys, row.request, await measure.during(() => pid, other, run));
  } finally {
    other?.stop();
    await cluster.stop();
  }
}

/** The processes are in the order of the members' names: a, b, c. */
async function leaderPid({ endpoints, pids }: Cluster): Promise<number> {
  const name = String(at(await call(endpoints[0], 'maintenance.status', {}), 'name'));
  return pids['abc'.indexOf(name)] ?? -1;
}
