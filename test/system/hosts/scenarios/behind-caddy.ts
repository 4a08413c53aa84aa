/** The manual's recipe for a balancer that asks by HTTP. */
import assert from 'node:assert/strict';
import { isInstalled } from '../../../support/processes/programs.ts';
import { Requests } from '../balancer.ts';
import { setUpWithOutsideStore } from '../init-and-join.ts';
import { healthPortOptions } from '../manual.ts';
import { outside } from '../network.ts';
import { assertUpdated, installUpdate, type Scenario, upgradeAgents } from '../scenario.ts';

export const behindCaddy: Scenario = {
  name: 'behind-caddy',
  whyUnavailable: () =>
    isInstalled('caddy') ? undefined : 'behind-caddy requires Caddy; run: apt-get install caddy',
  title: 'two hosts behind Caddy get a new agent and an update',
  guests: 2,
  behind: 'Caddy',
  setUp: (fleet) => setUpWithOutsideStore(fleet, healthPortOptions, []),
  async play(fleet) {
    const downloads = new Requests();
    void downloads.send(outside, '/download/30');
    await upgradeAgents(fleet);
    await Promise.all(fleet.guests.map((guest) => installUpdate(fleet, guest)));
    await assertUpdated(fleet);
    fleet.print(`${downloads.count} downloads`);
    assert.deepEqual(downloads.failures, []);
  },
};
