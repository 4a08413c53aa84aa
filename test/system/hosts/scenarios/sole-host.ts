/** Two web servers, and a group whose only host (guest 3) sees each kernel first. */
import assert from 'node:assert/strict';
import {
  addFakeKernel,
  breakWebOnBadKernel,
  fakeKernelOptions,
  installKernel,
  runningKernels,
} from '../fake-kernel.ts';
import { webProgram } from '../guest-system.ts';
import { initOutside, joinAll } from '../init-and-join.ts';
import { assertNoFailedRequest, type Scenario, untilNamed } from '../scenario.ts';

export const soleHost: Scenario = {
  name: 'sole-host',
  title: "a group's only host gets a good kernel last, and a bad one never",
  guests: 3,
  behind: 'nginx',
  async prepare({ guests }) {
    for (const guest of guests) {
      await addFakeKernel(guest);
      await breakWebOnBadKernel(guest);
    }
  },
  async setUp(fleet) {
    const join = `${await initOutside(fleet)} --health-port 8081 -- ${fakeKernelOptions}`;
    for (const group of ['web', 'db'])
      await fleet.order(
        ...`groups set ${group} --limit 1 --canary ${group} --canary-for 10s --soak 3s`.split(' '),
      );
    await Promise.all([
      joinAll(fleet, join, fleet.guests.slice(0, 2)),
      joinAll(fleet, `${join} --group db`, [fleet.guest(3)]),
    ]);
  },

  async play(fleet) {
    const [web, db] = [fleet.guests.slice(0, 2), fleet.guest(3)];
    const release = async (kernel: string): Promise<void> => {
      await installKernel([db], kernel);
      await fleet.hold(`only the database has ${kernel}`, 15_000);
      await installKernel(web, kernel);
    };
    await release('k2-broken');
    await untilNamed(fleet, ['status'], 'resume --os-version k2-broken');
    fleet.print((await fleet.ask('status')).output);
    const [broken] = fleet.down;
    assert.deepEqual([fleet.down.length, db.hasRebooted], [1, false]);

    await broken.run(`sed -i "s/500 Error/200 OK/" ${webProgram}`);
    await release('k3');
    fleet.print((await fleet.ask('status', db.name)).output);
    await broken.run('systemd-run --on-active 1 systemctl reboot');
    // The web group and the database have separate limits.
    fleet.liftRules();
    await fleet.until('the database runs k3', async () => (await runningKernels([db]))[0] === 'k3');
    assert.ok((await runningKernels(web)).includes('k3'));
    assertNoFailedRequest(fleet);
  },
};
