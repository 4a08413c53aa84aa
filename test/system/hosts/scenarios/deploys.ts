/** Rolling deploys with `lockstep reboot run`. */
import assert from 'node:assert/strict';
import { type Balancer, deploy, deployFleet, releasesOf, startLoad } from '../deploy-fleet.ts';
import { installKernel, runningKernel } from '../fake-kernel.ts';
import type { Fleet } from '../fleet.ts';
import type { Guest } from '../guest.ts';
import { messages } from '../init-and-join.ts';
import { assertNoFailedRequest, type Scenario, untilPatched } from '../scenario.ts';

/** As the guide says, a host that was in the middle of its reboot gets the deploy again. */
async function deployAroundReboot(fleet: Fleet, guest: Guest, release: string): Promise<void> {
  const mayBeRebooting = guest.boots.length === 1 || !fleet.serves(guest);
  const first = await deploy(fleet, guest, release).catch(() => undefined);
  if (first?.code === 0) return;
  assert.ok(mayBeRebooting, `${guest.name} rejected a deploy after its reboot`);
  const isBack = () => guest.boots.length === 2 && fleet.serves(guest);
  await fleet.until(`${guest.name} has rebooted and needs a rerun of ${release}`, isBack);
  assert.equal((await deploy(fleet, guest, release)).code, 0);
}

export function rollingDeploys(balancer: Balancer): Scenario {
  return {
    name: `deploys-${balancer.toLowerCase()}`,
    title: 'five deploys on all hosts at once during a kernel rollout lose no request',
    ...deployFleet(balancer),
    async play(fleet) {
      const { guests } = fleet;
      await startLoad(fleet);
      await installKernel(guests, 'k2');
      await fleet.until('the rollout has started', () => fleet.down.length > 0);
      const releases = ['r1', 'r2', 'r3', 'r4', 'r5'];
      for (const [index, release] of releases.entries()) {
        // Runs go first, so back-to-back deploys would postpone every reboot.
        const rebooted = () => guests.filter(({ hasRebooted }) => hasRebooted).length;
        await fleet.until(`${release} is due`, () => rebooted() >= index / 2);
        await fleet.during(
          Promise.all(guests.map((guest) => deployAroundReboot(fleet, guest, release))),
        );
      }
      await untilPatched(fleet);
      await fleet.untilAllAreUp();
      for (const guest of guests) {
        assert.deepEqual(await releasesOf(guest), releases);
        assert.equal(await guest.run(`cat ${runningKernel}`), 'k2');
        assert.equal(guest.boots.length, 2);
      }
      assertNoFailedRequest(fleet);
      fleet.print(`${messages.length} messages`);
    },
  };
}

export function badDeploy(balancer: Balancer): Scenario {
  return {
    name: `bad-deploy-${balancer.toLowerCase()}`,
    title: 'a bad deploy stops at the first host, and its fix needs no other command',
    ...deployFleet(balancer),
    async play(fleet) {
      const deployTo = (guests: readonly Guest[], release: string) =>
        fleet.during(
          Promise.all(guests.map(async (guest) => (await deploy(fleet, guest, release)).code)),
        );
      await startLoad(fleet);
      const codes = await deployTo(fleet.guests, 'bad');
      assert.deepEqual(codes.toSorted(), [122, 125, 125]);
      const broken = fleet.guest(codes.indexOf(122) + 1);
      const healthy = fleet.guests.filter((guest) => guest !== broken);
      assert.ok(!fleet.serves(broken));
      fleet.print((await fleet.ask('status')).output);
      assert.deepEqual(await deployTo(healthy, 'bad'), [125, 125]);

      assert.deepEqual(await deployTo(fleet.guests, 'fix'), [0, 0, 0]);
      await fleet.untilAllAreUp();
      assert.deepEqual(await releasesOf(broken), ['bad', 'fix']);
      for (const guest of healthy) assert.deepEqual(await releasesOf(guest), ['fix']);
      assertNoFailedRequest(fleet);
    },
  };
}
