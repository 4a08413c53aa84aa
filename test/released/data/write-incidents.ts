/** Writes what 1.7 added to a fleet: a canary's deadline, a superseded run, and a host that is down. */
import assert from 'node:assert/strict';
import { atExit, until } from '../../support/processes/processes.ts';
import { FleetWriter, noNeed, red } from './fleet-writer.ts';
import { released } from './latest.ts';
import { longTtl, type OwnProcesses } from './own-process.ts';
import { singleRun } from './single-run.ts';
import { canaryPeriodMs, webhook } from './stored-values.ts';
import { startReceiver } from './webhook-receiver.ts';

const { Coordinator, Operator } = released.rebootCoordinator;
const { Notifier } = released;

const longMs = longTtl * 1_000;
const policy = { limit: { count: 1 }, soakMs: 1, startWithinMs: longMs, overdueAfterMs: longMs };

/** Names in the stored JSON that 1.6 did not write. */
const newFields = ['requestedAt', 'deadline', 'isSuperseded', 'isDown', 'covers'];

export async function writeIncidents(processes: OwnProcesses): Promise<void> {
  const { client } = await processes.start();
  const fleet = new FleetWriter(processes, new Operator(client, { by: 'operator' }));
  await fleet.operator.setFleet({ notifyOn: 'incidents' });
  const over = new AbortController();
  const receiver = await startReceiver({ after: atExit });
  receiver.on('request', (_request, response) => response.end());
  const notifier = new Notifier(client, { urls: [webhook] }).run(over.signal);
  const coordinator = new Coordinator(client).run(over.signal);
  const isStored = async (name: string): Promise<boolean> => {
    const { kvs } = await client.range({ prefix: 'reboot' });
    return kvs.some(({ value }) => value.includes(`"${name}":`));
  };

  await fleet.operator.setGroup('down', policy);
  (await fleet.agent('down', 'idle', noNeed, { group: 'down', ttl: 5 })).crash();
  await until('the outage has an alert', () => isStored('covers'), { withinMs: 15 * 60_000 });
  await writeCanary(fleet);
  await writeSupersededRun(fleet);
  over.abort();
  await Promise.all([notifier, coordinator]);

  for (const name of newFields) assert.ok(await isStored(name), `the fleet lacks ${name}`);
}

async function writeCanary(fleet: FleetWriter): Promise<void> {
  const canary = { canary: 'canary', canaryForMs: canaryPeriodMs };
  await fleet.operator.setGroup('canary', { ...policy, ...canary });
  await fleet.rebooted('canary', 'done', {}, { group: 'canary' });
  await fleet.until('canary', 'has a deadline', ({ trying }) => trying?.deadline !== undefined);
}

/** A second run takes over while the checks are failing after the first, and is still running. */
async function writeSupersededRun(fleet: FleetWriter): Promise<void> {
  await fleet.operator.setGroup('superseded', policy);
  const [first, second] = [singleRun('first'), singleRun('second')];
  const runs: typeof first.runs = {
    open: first.runs.open,
    list: async () => [...(await first.runs.list()), ...(await second.runs.list())],
    reply: (id, reply) => (id === 'first' ? first : second).runs.reply(id, reply),
  };
  const check = async () => (first.state.stage === 'exited' ? red.check() : { isGreen: true });
  const options = { group: 'superseded', verifyWithinMs: 30_000 };
  await fleet.agent('superseded', 'idle', { ...noNeed, runs, check }, options);
  void first.submit();
  await until('the first command has started', () => first.state.stage === 'started');
  first.state.stage = 'exited';
  await fleet.inState('superseded', 'verifying');
  void second.submit();
  await until('the second command has started', () => second.state.stage === 'started');
}
