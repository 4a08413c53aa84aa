import { atExit, until } from '../../support/processes/processes.ts';
import { FleetWriter, never, noNeed, red } from './fleet-writer.ts';
import { released, releasedModule } from './latest.ts';
import { longTtl, type OwnProcess, type OwnProcesses } from './own-process.ts';
import { kindsOfRuns, kindsOfUpdates, rolloutHosts, webhook } from './stored-values.ts';
import { startReceiver } from './webhook-receiver.ts';
import { beginRollout, writeAlerts } from './write-rollout.ts';
import { backupIsIdle, writeRules, writeRulesOfOperators } from './write-rules.ts';

const { Coordinator, FleetLock, Operator } = released.rebootCoordinator;
const { Notifier } = released;

type Operator = FleetWriter['operator'];

const longMs = longTtl * 1_000;

export async function writeFleet(processes: OwnProcesses): Promise<void> {
  // The webhook fails, so that its messages remain pending.
  const receiver = await startReceiver({ after: atExit });
  receiver.on('request', (_request, response) => response.writeHead(503).end());
  const { client } = await processes.start();
  const operator = new Operator(client, { by: 'operator' });
  const fleet = new FleetWriter(processes, operator);
  await writePolicies(operator);
  const notified = await processes.start();
  const notifier = new Notifier(notified.client, { urls: [webhook], identity: 'notifier' });
  notifier.run(new AbortController().signal).catch(() => {});
  await written(notified, 'reboot.notified/');

  // The agent crashes before the slot is granted, so that it never uses the slot.
  const absent = await fleet.agent('granted', 'waiting');
  absent.crash();
  const coordinating = await processes.start();
  const over = new AbortController();
  const checkConditions = async (conditions: readonly string[]) =>
    conditions.includes(backupIsIdle) ? 'it answers 503' : undefined;
  const coordinator = new Coordinator(coordinating.client, { checkConditions }).run(over.signal);
  await fleet.inState('granted', 'granted');

  await fleet.agent('idle', 'idle', noNeed);
  await fleet.agent('ordered', 'idle', noNeed);
  await fleet.agent('draining', 'draining', { drain: never });
  await fleet.agent('rebooting', 'rebooting');
  await fleet.rebooted('verifying', 'verifying', red);
  await fleet.rebooted('failed', 'failed', red, { verifyWithinMs: 1 });
  await fleet.rebooted('rolled-back', 'failed', { version: async () => 'v1' });
  await fleet.rebooted('done', 'done');
  const inVain = {
    version: async () => 'v1',
    needsReboot: async () => ({ needed: 'yes', reason: 'libc is installed' }) as const,
  };
  await fleet.rebooted('quarantined', 'waiting', inVain, {}, inVain);
  const busy = { drain: async () => ({ isDone: false, why: 'a job runs' }) as const };
  await fleet.agent('gave-back', 'waiting', busy);
  await fleet.until(
    'gave-back',
    'released its slot',
    ({ request }) => request?.gaveBack !== undefined,
  );
  const short = { group: 'db', ttl: 5 };
  const late = await fleet.agent('overdue', 'draining', { drain: never }, short);
  late.crash();
  await operator.setGroup('db', { overdueAfterMs: 1 });
  await fleet.inState('overdue', 'overdue');

  const drained = await fleet.agent('released', 'draining', { drain: never });
  drained.crash();
  await operator.release('released', 'its board is broken');
  await operator.pause({ group: 'batch' }, 'the sale is on');
  await fleet.agent(
    'paused',
    'waiting',
    {},
    { group: 'batch', credential: 'hash of a secret', member: 'a' },
  );
  await operator.pause({ host: 'paused' }, 'it is repaired');

  const fleetLock = new FleetLock(client, { holdMs: 1_000 });
  const call = { group: 'fleetlock', signal: new AbortController().signal };
  await fleetLock.preReboot({ ...call, id: 'fleetlock-1' });
  await fleetLock.preReboot({ ...call, id: 'fleetlock-2' });

  const leaving = await fleet.agent('leaving', 'idle', noNeed, { decommissionOnStop: true });
  await writeRules(fleet);
  await writeAlerts(fleet);
  const endDrain = await beginRollout(fleet);
  over.abort();
  await coordinator;
  await endDrain();
  await leaving.stop();
  await writeOrders(operator);
  await writeRulesOfOperators(fleet);
  await checkCompleteness(operator);
  await trimHistory(processes, operator);
}

/** @throws {Error} if the data lacks a kind of record, such as one that was added since the last release. */
async function checkCompleteness(operator: Operator): Promise<void> {
  const { historyKinds, hostStates } = await releasedModule(
    'recipes/reboot-coordinator/src/policy/records/record-types.ts',
  );
  const rows = await operator.history({ limit: 1_000 });
  const { hosts } = await operator.status();
  const missing = [
    ...historyKinds.filter(
      (kind) =>
        ![...kindsOfUpdates, ...kindsOfRuns].includes(kind) &&
        !rows.some((row) => row.kind === kind),
    ),
    ...hostStates.filter((state) => !hosts.some((host) => host.state === state)),
  ];
  if (missing.length > 0) throw new Error(`the fleet lacks: ${missing.join(', ')}`);
}

async function writePolicies(operator: Operator): Promise<void> {
  await operator.setFleet({
    limit: { count: 50 },
    zoneLimit: { count: 40 },
    blackouts: ['2020-12-20..2021-01-02 00:00-24:00'],
    breakAfter: 20,
    gapMs: 1,
    conditions: ['alerts:http://prometheus.example:9090'],
  });
  await operator.setGroup('web', {
    limit: { count: 40 },
    ...{ soakMs: 1, startWithinMs: longMs, overdueAfterMs: longMs },
    ...{ breakAfter: 9, writeOff: 1, bootsMax: 1, priority: 2 },
    windows: ['Mon..Sat 00:00-24:00', 'Sun 00:00-24:00'],
    checks: ['tcp:127.0.0.1:5432', 'key:ready/{id}'],
  });
  await operator.setGroup('db', { limit: { count: 1 }, breakAfter: 1, soakMs: 1 });
  await operator.setGroup('batch', { limit: { percent: 10 } });
  const tokenSha256 = 'b5bb9d8014a0f9b1d61e21e796d78dccdf1352f23cd32812f4850b878ae4944c';
  await operator.setGroup('fleetlock', { limit: { count: 1 }, tokenSha256 });
}

async function writeOrders(operator: Operator): Promise<void> {
  // These windows are never open, whenever a test runs.
  await operator.setGroup('db', {
    windows: ['Sat 02:00-05:00'],
    blackouts: ['2020-01-01 00:00 .. 2999-01-01 00:00'],
    timeZone: 'Europe/Berlin',
  });
  await operator.now('ordered', 'a new kernel');
  await operator.pause('fleet', 'the image is mended');
}

async function written({ client }: OwnProcess, prefix: string): Promise<void> {
  await until(`a key under ${prefix} exists`, async () => {
    const { count } = await client.range({ prefix }, { countOnly: true });
    return count > 0;
  });
}

/** Deletes the oldest history events, which the webhook has not received. */
async function trimHistory(processes: OwnProcesses, operator: Operator): Promise<void> {
  const rows = await operator.history({ limit: 1_000 });
  const trimmer = await processes.start();
  const over = new AbortController();
  const trimming = new Coordinator(trimmer.client, { historyMax: rows.length - 10 }).run(
    over.signal,
  );
  await written(trimmer, 'reboot.untold/');
  await until('the drained host of the rollout has its recheck result', async () => {
    const { hosts } = await operator.status();
    return hosts.some(({ id, grant }) => id === rolloutHosts[1] && grant?.verdict !== undefined);
  });
  over.abort();
  await trimming;
}
