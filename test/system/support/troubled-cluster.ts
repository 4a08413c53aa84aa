/** A cluster at night: a failed host, a stuck lock, a failing job and a wrong setting. */

import { type Client, op, Session } from '@lockstep/client';
import { PeriodicJob } from '@lockstep/election';
import { inspectMutex, Mutex } from '@lockstep/locks';
import type { HistoryKind, HostRecord } from '@lockstep/reboot-coordinator';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import { connectedAgent, soaked } from '../../support/connected-agent.ts';
import { until } from '../../support/processes/processes.ts';

const keys = new FleetKeys();
const [oldKernel, newKernel] = ['6.1.0-31-amd64', '6.1.0-32-amd64'];
const ago = (minutes: number): number => Math.round(Date.now() - minutes * 60_000);

type Steps = readonly (readonly [minutesAgo: number, kind: HistoryKind])[];

/**
 * Writes the records that the agent of a host leaves after these steps. Without steps, the host
 * waits.
 */
export async function writeHost(
  client: Client,
  id: string,
  steps: Steps,
  more: Partial<HostRecord> = {},
): Promise<void> {
  const group = id.replace(/-\d+$/, '');
  const [minutes = 55, state = 'waiting'] = steps.at(-1) ?? [];
  const request = {
    at: ago(55),
    reason: 'linux-image was updated',
    target: newKernel,
    isAsking: true,
  };
  const grant = { id: `${id}-1`, at: ago(steps[0]?.[0] ?? 0), startBy: ago(-5) };
  const record = {
    id,
    group,
    via: 'agent',
    state,
    since: ago(minutes),
    bootId: 'boot-1',
    ...soaked,
    version: ['done', 'failed', 'verifying'].includes(state) ? newKernel : oldKernel,
    ...(state === 'done' ? {} : state === 'waiting' ? { request } : { request, grant }),
    ...more,
  };
  const rows = steps.map(([before, kind]) => {
    const reason = kind === 'failed' ? more.failure?.reason : undefined;
    const entry = {
      kind,
      at: ago(before),
      by: kind === 'granted' ? 'coordinator' : id,
      host: id,
      group,
      reason,
    };
    return op.put(`${keys.history}00${entry.at}-${id}`, JSON.stringify(entry));
  });
  const alive = op.put(keys.alive(id), JSON.stringify(connectedAgent));
  await client.txn({ success: [alive, op.put(keys.host(id), JSON.stringify(record)), ...rows] });
}

/** Returns the steps of a reboot that began some minutes ago, as far as they have come. */
function reboot(began: number, minutes: number, end: HistoryKind = 'done'): Steps {
  const kinds = [
    [0, 'granted'],
    [0.05, 'draining'],
    [0.25, 'rebooting'],
    [0.7, 'verifying'],
    [1, end],
  ] as const;
  return kinds
    .map(([part, kind]) => [began - part * minutes, kind] as const)
    .filter(([at]) => at >= 0);
}

/** The group db stands still behind db-1, and the group web is half done. */
export async function stageFleet(client: Client): Promise<void> {
  await client.put(keys.group('db'), '{"limit":{"count":1}}');
  await client.put(keys.group('web'), '{"limit":{"count":2}}');
  const failure = { at: ago(38), reason: 'the check "postgres" stayed red: connection refused' };
  await writeHost(client, 'db-1', reboot(50, 12, 'failed'), { failure });
  for (const id of ['db-2', 'db-3', 'web-8', 'web-9']) await writeHost(client, id, []);
  const web = [
    [30, 8],
    [29.5, 10],
    [21.5, 9],
    [19, 7],
    [12, 6.5],
    [11.5, 14],
    [5, 9],
  ] as const;
  for (const [at, [began, minutes]] of web.entries())
    await writeHost(client, `web-${at + 1}`, reboot(began, minutes));
}

export interface Staged {
  end(): Promise<unknown>;
}

/**
 * worker-1 has held the lock for an hour, and stops when it is told. `next` resolves when worker-2
 * has it.
 */
export async function stageStuckLock(
  client: Client,
  name: string,
): Promise<Staged & { readonly next: Promise<unknown> }> {
  const [one, two] = await Promise.all([
    Session.open(client, { ttl: 60 }),
    Session.open(client, { ttl: 60 }),
  ]);
  const held = await new Mutex(one, name, { identity: 'worker-1' }).acquire();
  held.lost.addEventListener('abort', () => held.release().catch(() => {}));
  const next = new Mutex(two, name, { identity: 'worker-2' }).acquire().catch((error) => error);
  await until(
    'worker-2 waits',
    async () => (await inspectMutex(client, name)).waiting.length === 1,
  );
  const { kvs } = await client.range({ prefix: `${name}/` });
  for (const { key, value } of kvs) {
    const entry = JSON.parse(value);
    const since = ago(entry.identity === 'worker-1' ? 60 : 25);
    await client.put(key, JSON.stringify({ ...entry, since }), { ignoreLease: true });
  }
  return { next, end: () => Promise.all([one.close(), two.close()]) };
}

/** The job fails while the key `setting` is not "smtp.internal". */
export function stageFailingJob(client: Client, name: string, setting: string): Staged {
  const task = async (): Promise<void> => {
    const host = (await client.get(setting))?.value;
    if (host !== 'smtp.internal') throw new Error(`getaddrinfo ENOTFOUND ${host}`);
  };
  const job = new PeriodicJob(client, name, { everyMs: 3_600_000, identity: 'billing-2', task });
  const running = job.run({ onError: () => {} });
  return { end: () => Promise.all([job.stop(), running]) };
}
