/** The setup and traffic for scenarios behind nginx. */
import assert from 'node:assert/strict';
import type { Fleet, FleetSetUp } from './fleet.ts';
import { setUpWithOutsideStore } from './init-and-join.ts';

/** @param joinOptions follow those of the recipe. */
export function behindNginx(joinOptions = ''): Pick<FleetSetUp, 'behind' | 'setUp'> {
  return {
    behind: 'nginx',
    setUp: (fleet) => setUpWithOutsideStore(fleet, `--health-port 8081 ${joinOptions}`, []),
  };
}

/** Adds what nginx cannot retry to `fleet.requests`: POSTs, and responses that take six seconds. */
export function sendMixedTraffic({ requests, nginxHost }: Fleet): void {
  assert.ok(nginxHost !== undefined, 'the fleet is not behind nginx');
  const post = { method: 'POST', body: 'order=1' };
  void requests.send(nginxHost.address, '/', post);
  for (let client = 0; client < 12; client++)
    void requests.send(nginxHost.address, '/download/6', client % 2 === 0 ? post : {});
}
