/** Writes what 1.5 added to a fleet: runs in each phase, the webhook filter, and an open alert. */
import assert from 'node:assert/strict';
import { atExit, until } from '../../support/processes/processes.ts';
import { FleetWriter, noNeed, red } from './fleet-writer.ts';
import { released } from './latest.ts';
import { longTtl, type OwnProcesses } from './own-process.ts';
import { singleRun } from './single-run.ts';
import { webhook } from './stored-values.ts';
import { startReceiver } from './webhook-receiver.ts';

const { Coordinator, Operator } = released.rebootCoordinator;
const { Notifier } = released;

const longMs = longTtl * 1_000;
const policy = { limit: { count: 1 }, soakMs: 1, startWithinMs: longMs, overdueAfterMs: longMs };

/** Names in the stored JSON that 1.4 did not write. */
const newFields = `run deferred waitingSince hotfix isRunning lastRun error isHealthy failedAt
  exitedAt rejectsBefore notifyOn open`;

export async function writeRuns(processes: OwnProcesses): Promise<void> {
  const { client } = await processes.start();
  const fleet = new FleetWriter(processes, new Operator(client, { by: 'operator' }));
  await fleet.operator.setFleet({ notifyOn: 'incidents' });
  for (const group of ['running', 'broken', 'hotfix']) await fleet.operator.setGroup(group, policy);
  const over = new AbortController();
  const receiver = await startReceiver({ after: atExit });
  receiver.on('request', (_request, response) => response.end());
  const notifier = new Notifier(client, { urls: [webhook] }).run(over.signal);
  const coordinator = new Coordinator(client).run(over.signal);

  await writeRunningCommand(fleet);
  await writeBrokenHost(fleet);
  await until('the alert is open', async () => {
    const { kvs } = await client.range({ prefix: 'reboot.notified/' });
    return kvs.some(({ value }) => value.includes('"open":'));
  });
  over.abort();
  await Promise.all([notifier, coordinator]);
  await writeWaitingHotfix(fleet);

  const { kvs } = await client.range({ prefix: 'reboot' });
  const missing = newFields
    .split(/\s+/)
    .filter((name) => !kvs.some(({ value }) => value.includes(`"${name}":`)));
  assert.deepEqual(missing, [], 'fields that the fleet lacks');
}

/** The run has set aside a reboot request, which a pause was holding back. */
async function writeRunningCommand(fleet: FleetWriter): Promise<void> {
  const { runs, submit, state } = singleRun('running');
  await fleet.operator.pause({ group: 'running' }, 'the sale is on');
  await fleet.agent('running', 'waiting', { runs }, { group: 'running' });
  void submit();
  await until('the command has started', () => state.stage === 'started');
}

async function writeBrokenHost(fleet: FleetWriter): Promise<void> {
  const { runs, submit, state } = singleRun('broken');
  const check = async () => (state.stage === 'exited' ? red.check() : { isGreen: true });
  const options = { group: 'broken', verifyWithinMs: 1 };
  await fleet.agent('broken', 'idle', { ...noNeed, runs, check }, options);
  void submit();
  await until('the command has started', () => state.stage === 'started');
  Object.assign(state, { stage: 'exited', error: 'the command exited with code 1' });
  await fleet.inState('broken', 'failed');
}

/** No coordinator is running, so the version that reads the data decides on this request. */
async function writeWaitingHotfix(fleet: FleetWriter): Promise<void> {
  const { runs, submit } = singleRun('hotfix');
  await fleet.agent('hotfix', 'idle', { ...noNeed, ...red, runs }, { group: 'hotfix' });
  await fleet.until('hotfix', 'is failing', ({ unfit }) => unfit !== undefined);
  void submit();
  await fleet.inState('hotfix', 'waiting');
}
