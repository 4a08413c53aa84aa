/** The manual's recipe for open-source nginx. */
import assert from 'node:assert/strict';
import {
  addFakeKernel,
  breakWebOnBadKernel,
  fakeKernelOptions,
  installKernel,
  runningKernels,
} from '../fake-kernel.ts';
import { messages } from '../init-and-join.ts';
import { behindNginx, sendMixedTraffic } from '../nginx-fleet.ts';
import { assertNoFailedRequest, type Scenario, untilNamed, untilPatched } from '../scenario.ts';

// The scenario would time out if an agent waited for the balancer delay.
const agentOptions = `--balancer-delay 30m -- ${fakeKernelOptions}`;

export const nginxUpdates: Scenario = {
  name: 'behind-nginx',
  title: 'two good updates and a bad one behind nginx need no command and lose no request',
  guests: 3,
  ...behindNginx(agentOptions),
  async prepare({ guests }) {
    for (const guest of guests) {
      await addFakeKernel(guest);
      await breakWebOnBadKernel(guest);
    }
  },

  async play(fleet) {
    await fleet.order('groups', 'set', 'web', '--canary-for', '15s', '--soak', '3s');
    const earlier = messages.length;
    sendMixedTraffic(fleet);
    for (const boot of [2, 3]) {
      await installKernel(fleet.guests, `k${boot}`);
      const allRebooted = () => fleet.guests.every(({ boots }) => boots.length === boot);
      await fleet.until(`all hosts run k${boot}`, allRebooted);
      await untilPatched(fleet);
      await fleet.untilAllAreUp();
    }

    await installKernel(fleet.guests, 'k4-broken');
    await untilNamed(fleet, ['status'], 'resume --os-version k4-broken');
    await fleet.nginxHost?.run('systemctl restart lockstep-nginx');
    await fleet.hold('the broken host stays out of rotation after a poller restart', 20_000);

    assert.deepEqual((await runningKernels(fleet.guests)).sort(), ['k3', 'k3', 'k4-broken']);
    assert.equal(fleet.down.length, 1);
    assertNoFailedRequest(fleet);
    const kinds = messages.slice(earlier).map(({ kind }) => kind);
    assert.equal(kinds.filter((kind) => kind === 'version blocked').length, 1);
    fleet.print(`${fleet.down.length} broken host, ${kinds.length} messages: ${kinds.join(', ')}`);
  },
};
