import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { RejectionRecorder } from '../src/fleetlock/rejection-recorder.ts';
import { startFleet } from './support/fleet.ts';

const minuteMs = 60_000;

async function start(t: TestContext) {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const { client } = fleet;
  const recorder = new RejectionRecorder(client, {
    onTrouble: assert.fail,
    now: () => client.clock.wall(),
  });
  const reject = (from = '10.0.0.9'): Promise<void> =>
    fleet.run(recorder.record('web', { from, groupHasToken: false }));
  const incidents = async (): Promise<string[]> =>
    ((await fleet.status()).incidents ?? []).map(({ kind }) => kind);
  return { fleet, reject, incidents };
}

test('rejections raise one alert while they continue, and the incident ends 15 minutes later', async (t) => {
  const { fleet, reject, incidents } = await start(t);
  for (let round = 0; round < 4; round++) {
    await reject();
    await fleet.pass(6 * minuteMs);
    assert.deepEqual(await incidents(), ['needs-token']);
  }
  const alerts = (await fleet.history()).filter(({ kind }) => kind === 'stands still');
  assert.deepEqual(
    alerts.map(({ group }) => group),
    ['web'],
  );
  await fleet.pass(10 * minuteMs);
  assert.deepEqual(await incidents(), []);
  assert.equal(await fleet.run(fleet.client.get('reboot/conditions/tokens/web')), undefined);
});

test('a flood of rejections is written once', async (t) => {
  const { fleet, reject } = await start(t);
  for (let at = 0; at < 200; at++) await reject(`10.0.0.${at}`);
  const kv = await fleet.run(fleet.client.get('reboot/conditions/tokens/web'));
  assert.equal(kv?.version, 1);
});

test('an invalid record of a rejection holds no reboot back', async (t) => {
  const { fleet, incidents } = await start(t);
  await fleet.run(fleet.client.put('reboot/conditions/tokens/web', 'not JSON'));
  assert.deepEqual([await incidents(), (await fleet.status()).waitReasons], [[], []]);
});
