/** Three web servers with a deploy script that fails requests unless its host is drained. */
import { addFakeKernel, fakeKernelOptions } from './fake-kernel.ts';
import type { Fleet, FleetSetUp } from './fleet.ts';
import type { Guest } from './guest.ts';
import { webProgram } from './guest-system.ts';
import { setUpWithOutsideStore } from './init-and-join.ts';
import { behindNginx } from './nginx-fleet.ts';
import { attempt, type Outcome } from './store-cluster.ts';

export type Balancer = 'HAProxy' | 'nginx';

const script = `#!/bin/sh -e
echo "$1" >>/srv/releases
systemctl stop web
echo "installing $1"
cp /srv/web ${webProgram}
if [ "$1" = bad ]; then sed -i 's/200 OK/500 Error/' ${webProgram}; fi
sleep 1
systemctl start web
`;

export function deployFleet(balancer: Balancer): FleetSetUp {
  const options = `-- ${fakeKernelOptions}`;
  return {
    guests: 3,
    ...(balancer === 'nginx'
      ? behindNginx(options)
      : { setUp: (fleet) => setUpWithOutsideStore(fleet, options) }),
    async prepare({ guests }) {
      for (const guest of guests) {
        await addFakeKernel(guest);
        await guest.write('/srv/deploy', script, '755');
        await guest.run(`cp ${webProgram} /srv/web; touch /srv/releases`);
      }
    },
  };
}

/** Shortens the periods, and adds POSTs and slow responses to the traffic. */
export async function startLoad(fleet: Fleet): Promise<void> {
  await fleet.order('groups', 'set', 'web', '--canary-for', '15s', '--soak', '2s');
  const post = { method: 'POST', body: 'order=1' };
  for (const path of ['/', ...Array(6).fill('/download/3')])
    void fleet.requests.send(fleet.nginxHost?.address, path, post);
}

export async function deploy(fleet: Fleet, guest: Guest, release: string): Promise<Outcome> {
  const outcome = await attempt(guest, `lockstep reboot run -- /srv/deploy ${release}`);
  fleet.print(`${guest.name}: deploy ${release} exited with ${outcome.code}\n${outcome.output}`);
  return outcome;
}

/** Returns the name of each deploy that has started on the guest. */
export async function releasesOf(guest: Guest): Promise<string[]> {
  return (await guest.run('cat /srv/releases')).match(/\S+/g) ?? [];
}
