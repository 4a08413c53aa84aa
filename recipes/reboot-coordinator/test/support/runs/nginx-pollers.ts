import { NginxConfirmations } from '../../../src/balancer/nginx-confirmations.ts';
import type { Server } from '../updates/server.ts';
import type { Site } from '../updates/site.ts';

const pollMs = 10_000;

/**
 * Lets each running host of the group `lb` poll a server, which can't be drained while one is
 * silent.
 */
export function putBehindNginx(site: Site, { machine }: Server): void {
  const { clock } = site.fleet.cluster;
  let [boots, nginx] = [0, new NginxConfirmations(clock)];
  const poll = (): void => {
    // An agent forgets the pollers when its host reboots.
    if (machine.boots !== boots) [boots, nginx] = [machine.boots, new NginxConfirmations(clock)];
    for (const { id, group, isReachable } of site.servers)
      if (group === 'lb' && isReachable)
        nginx.record({ id, from: id, host: id, applied: 'up' }, 'serving');
    clock.after(pollMs, poll);
  };
  poll();
  Object.assign(machine, {
    retireBalancers: (isInFleet) => nginx.retireRemoved(isInFleet),
    obstacle: async () => {
      const why = nginx.whyUndrainable();
      return why && { cause: 'no-balancer', why };
    },
  });
}
