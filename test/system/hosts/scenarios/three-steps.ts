/** The manual's first page, from guests that have only the package. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Requests, startBalancer } from '../balancer.ts';
import { messages, setUpInGuests } from '../init-and-join.ts';
import { statisticsPage } from '../manual.ts';
import { outside, secondBalancer } from '../network.ts';
import { assertUpdated, type Scenario, upgradeAgents } from '../scenario.ts';

const reloadEveryMs = 45_000;

export const threeSteps: Scenario = {
  name: 'three-steps',
  title: 'after init and join, three hosts reboot into the update that unattended-upgrade installs',
  guests: 3,
  setUp: setUpInGuests,

  async play(fleet) {
    const balancers = [fleet.balancer, await startBalancer(fleet.guests, { own: secondBalancer })];
    const pages = [outside, secondBalancer].flatMap((one) => ['--balancer', statisticsPage(one)]);
    await fleet.order('groups', 'set', 'web', ...pages);
    await fleet.order('fleet', 'set', '--notify-on', 'all');
    void fleet.requests.send(secondBalancer);
    const downloads = new Requests();
    for (const address of [outside, secondBalancer, outside])
      void downloads.send(address, '/download/30');
    let reloads = 0;
    void (async () => {
      for (;;) {
        await sleep(reloadEveryMs);
        balancers[reloads++ % 2]?.program.kill('SIGUSR2');
      }
    })();
    await upgradeAgents(fleet);
    const upgrades = fleet.guests.map((guest) => guest.runAsService('unattended-upgrade'));
    await fleet.during(Promise.all(upgrades));
    await assertUpdated(fleet);
    fleet.print(`${downloads.count} downloads and ${reloads} reloads`);
    assert.deepEqual(downloads.failures, []);
    const told = (kind: string) =>
      new Set(messages.filter((one) => one.kind === kind).map(({ name }) => name));
    await fleet.until('the webhook has heard of each reboot', () => told('done').size === 3);
    assert.equal(told('granted').size, 3);
    const journal = 'journalctl --no-pager | grep -c -F -e lockstep-join- || true';
    for (const guest of fleet.guests) assert.equal(await guest.run(journal), '0');
  },
};
