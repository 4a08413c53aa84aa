/** A host reboots for replaced code only if a service still runs it once someone's work is done. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { patchReport } from '../src/description/patch-report.ts';
import { minute, noCanary, startScene } from './support/scoreboard/scene.ts';

const stale = { needed: 'yes', reason: 'services run replaced code: shop.service' };
const unsettled = { cause: 'installing', why: 'the package manager was just active' };

async function start(t) {
  const scene = await startScene(t, 7);
  const [host] = await scene.web(noCanary, 1);
  const drains = [];
  host.habits.drains = () => {
    drains.push(host.boots);
    return { isDone: true };
  };
  host.habits.comesUp = () => host.need(undefined);
  const isPatched = async () => patchReport(await scene.fleet.status()).isPatched;
  return { scene, host, drains, isPatched };
}

test('a host waits while its services may be restarted, and is not patched meanwhile', async (t) => {
  const { scene, host, drains, isPatched } = await start(t);
  host.need({ ...stale, unsettled });
  await scene.pass(3 * minute);
  assert.deepEqual([drains, await isPatched()], [[], false]);
  host.need(stale);
  await scene.pass(4 * minute);
  assert.deepEqual([host.boots, await isPatched(), scene.heard], [2, true, []]);
});

test("an operator's request does not wait for that", async (t) => {
  const { scene, host } = await start(t);
  host.need({ ...stale, unsettled });
  host.rescan = () => host.needsReboot();
  await scene.pass(2 * minute);
  await scene.act((operator) => operator.now(host.id));
  await scene.pass(minute);
  assert.equal(host.boots, 2);
});

for (const [what, found, isDone] of [
  ['the service was restarted', { needed: 'no' }, true],
  ['another package run has begun', { ...stale, unsettled }, false],
]) {
  test(`a host returns its slot without draining if ${what}`, async (t) => {
    const { scene, host, drains, isPatched } = await start(t);
    host.need(stale);
    host.rescan = async () => {
      host.need(found);
      return found;
    };
    await scene.pass(5 * minute);
    const returned = host.said.filter((line) => line.startsWith('returning the slot'));
    assert.deepEqual([drains, returned.length, await isPatched()], [[], 1, isDone]);
    assert.deepEqual(scene.heard, []);
  });
}

test('a drain that stops the outdated service does not cancel the reboot', async (t) => {
  const { scene, host } = await start(t);
  host.need(stale);
  host.rescan = () => host.needsReboot();
  host.habits.drains = () => {
    host.need({ needed: 'no' });
    return { isDone: true };
  };
  await scene.pass(4 * minute);
  assert.equal(host.boots, 2);
});
