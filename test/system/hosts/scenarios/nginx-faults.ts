/** Faults that only concern the nginx poller. */
import assert from 'node:assert/strict';
import { Requests } from '../balancer.ts';
import { deploy, deployFleet } from '../deploy-fleet.ts';
import { initOutside, joinAll } from '../init-and-join.ts';
import { nginxHostNumber } from '../nginx.ts';
import { behindNginx } from '../nginx-fleet.ts';
import { assertNoFailedRequest, type Scenario } from '../scenario.ts';

export const flappingServer: Scenario = {
  name: 'flapping-server',
  title: 'a server that keeps failing causes only a few reloads, and returns once it is stable',
  guests: 2,
  ...behindNginx(),
  async play(fleet) {
    const log = 'journalctl --unit lockstep-nginx | grep -c "reloaded nginx"';
    const reloadsSoFar = async () => Number(await fleet.nginxHost?.run(log));
    const earlier = await reloadsSoFar();
    const flap = 'systemctl stop web; sleep 3; systemctl start web; sleep 2';
    await fleet.during(fleet.guest(1).run(`for _ in $(seq 18); do ${flap}; done`));
    const reloads = (await reloadsSoFar()) - earlier;
    fleet.print(`${reloads} reloads in 90 s`);
    assert.ok(reloads <= 5);
    await fleet.untilAllAreUp();
  },
};

export const replacedNginx: Scenario = {
  name: 'replaced-nginx',
  title: 'after the nginx host is replaced and decommissioned, deploys work without a restart',
  ...deployFleet('nginx'),
  guests: 2,
  async setUp(fleet) {
    const join = await initOutside(fleet);
    await fleet.order('groups', 'set', 'lb', '--limit', '1');
    await Promise.all([
      joinAll(fleet, `${join} --health-port 8081`),
      joinAll(fleet, join.replace(/--serves.*/, '-- --group lb'), [fleet.nginxHost]),
    ]);
  },

  async play(fleet) {
    const old = fleet.nginxHost;
    const { address } = await fleet.startNginx(nginxHostNumber + 1);
    assertNoFailedRequest(fleet);
    // The fleet's own client keeps calling the old address, so its failures no longer count.
    const requests = new Requests();
    void requests.send(address, '/', { method: 'POST', body: 'order=1' });
    await old.destroy();
    await fleet.hold('the old poller is silent', 20_000);
    fleet.print(await fleet.order('decommission', old.name));

    const deploys = fleet.guests.map(async (guest) => (await deploy(fleet, guest, 'r1')).code);
    assert.deepEqual(await fleet.during(Promise.all(deploys)), [0, 0]);
    fleet.print(`through the new host: ${requests.count} requests`);
    assert.deepEqual(requests.failures, []);
  },
};
