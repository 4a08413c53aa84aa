/** Events that must raise an alert without blocking the update, or must do neither. */
import assert from 'node:assert/strict';
import { deploy, deployFleet, startLoad } from '../deploy-fleet.ts';
import {
  addFakeKernel,
  fakeKernelOptions,
  installKernel,
  runningKernel,
  runningKernels,
} from '../fake-kernel.ts';
import { webProgram } from '../guest-system.ts';
import { messages, setUpWithOutsideStore } from '../init-and-join.ts';
import { assertNoFailedRequest, assertPatchedWithoutBlock, type Scenario } from '../scenario.ts';

const kindsSent = (): string[] => messages.map(({ kind }) => kind);

/** On a `flaky` kernel, the worker is missing for a third of every 45 seconds. */
const workerCheck = `#!/bin/sh
grep -q flaky ${runningKernel} || exit 0
age=$(($(date +%s) - $(stat -c %Z ${runningKernel})))
[ $((age % 45)) -lt 30 ] || { echo the worker has crashed; exit 1; }
`;

export const crashingCanary: Scenario = {
  name: 'crashing-canary',
  title: 'a canary that keeps crashing raises one alert, which a fixed kernel resolves',
  guests: 2,
  async prepare({ guests }) {
    for (const guest of guests) {
      await addFakeKernel(guest);
      await guest.write('/usr/local/bin/check-worker', workerCheck, '755');
    }
  },
  setUp: (fleet) =>
    setUpWithOutsideStore(fleet, `-- ${fakeKernelOptions} --check command:check-worker`),
  async play(fleet) {
    await fleet.order('groups', 'set', 'web', '--soak', '2s');
    messages.length = 0;
    await installKernel(fleet.guests, 'k2-flaky');
    await fleet.until('the webhook has an alert', () => messages.length > 0, 7 * 60_000);
    assert.match(messages[0].text, /the worker has crashed/);
    assert.deepEqual((await runningKernels(fleet.guests)).toSorted(), ['k1', 'k2-flaky']);

    await installKernel(fleet.guests, 'k3');
    await assertPatchedWithoutBlock(fleet);
    await fleet.until('the alert is resolved', () => kindsSent().includes('resolved'));
    assert.deepEqual(kindsSent(), ['stands still', 'resolved']);
    assertNoFailedRequest(fleet);
  },
};

/** The service takes a minute to start after a boot, and no time after a deploy. */
const slowStart = `[Service]
ExecStart=
ExecStart=/bin/sh -c 'test -e /run/warm || sleep 60; touch /run/warm; exec ${webProgram}'
`;

export const deployDuringReboot: Scenario = {
  name: 'deploy-during-reboot',
  title: 'a deploy that waits for a slowly starting canary does not block its kernel',
  ...deployFleet('HAProxy'),
  guests: 2,
  setUp: (fleet) => setUpWithOutsideStore(fleet, `-- ${fakeKernelOptions.replace('20s', '2m')}`),
  async play(fleet) {
    const { guests } = fleet;
    for (const guest of guests) {
      await guest.run('touch /run/warm; mkdir /etc/systemd/system/web.service.d');
      await guest.write('/etc/systemd/system/web.service.d/slow.conf', slowStart);
    }
    await startLoad(fleet);
    messages.length = 0;
    await installKernel(guests, 'k2');
    const isVerifying = async () =>
      (await fleet.hosts()).some(({ state }) => state === 'verifying');
    await fleet.until('the canary is starting its service', isVerifying);
    const outcomes = await fleet.during(
      Promise.all(guests.map((guest) => deploy(fleet, guest, 'r1'))),
    );
    assert.deepEqual(
      outcomes.map(({ code }) => code),
      [0, 0],
    );
    await assertPatchedWithoutBlock(fleet);
    assert.deepEqual(await runningKernels(guests), ['k2', 'k2']);
    assert.deepEqual(kindsSent(), []);
    assertNoFailedRequest(fleet);
  },
};
