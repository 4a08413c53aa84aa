/** Workers under a process supervisor, with the checks from the manual. */
import assert from 'node:assert/strict';
import { codeOf } from '../../manual/blocks.ts';
import { installExtraPackages } from '../extra-packages.ts';
import {
  addFakeKernel,
  fakeKernelOptions,
  installKernel,
  runningKernel,
  runningKernels,
} from '../fake-kernel.ts';
import { initOutside, joinAll } from '../init-and-join.ts';
import { type Scenario, untilNamed, untilPatched } from '../scenario.ts';

const { SUPERVISOR_PACKAGES: packages = '' } = process.env;

const worker = `#!/bin/sh\nsleep 1; grep -q broken ${runningKernel} && exit 1; exec sleep 100000\n`;

const supervisors = {
  PM2: {
    unit: 'pm2-deploy.service',
    pids: /pids=.*pm2.*/,
    setUp: `useradd --create-home deploy; ln -s /opt/node_modules/pm2/bin/pm2 /usr/bin
      su - deploy -c 'pm2 start /srv/worker --interpreter sh && pm2 save && pm2 kill'
      pm2 startup systemd --user deploy --hp ~deploy; systemctl start pm2-deploy`,
  },
  supervisord: {
    unit: 'supervisor.service',
    pids: /pids=.*supervisorctl.*/,
    setUp: `printf '[program:worker]\\ncommand=/srv/worker\\nautorestart=true\\nstartsecs=0\\n' >/etc/supervisor/conf.d/worker.conf
      systemctl enable --now supervisor`,
  },
  Podman: {
    unit: 'podman-restart.service',
    pids: /pids=.*docker.*/,
    setUp: `ln -s podman /usr/bin/docker
      printf '[storage]\\ndriver="vfs"\\nrunroot="/run/containers"\\ngraphroot="/var/lib/containers"\\n' >/etc/containers/storage.conf
      printf '[containers]\\nkeyring=false\\n' >/etc/containers/containers.conf
      mkdir -p /srv/image/bin; cp /bin/busybox /srv/worker /srv/image/bin; ln -s busybox /srv/image/bin/sh
      systemd-run --wait --pipe --property KillMode=process podman run --detach --name worker --restart always --stop-timeout 1 \\
        --network host --cgroups disabled --uts host --ipc host --volume ${runningKernel}:${runningKernel} --rootfs /srv/image /bin/worker
      systemctl enable --now podman-restart`,
  },
};

export function crashLoop(name: keyof typeof supervisors): Scenario {
  const { unit, pids, setUp } = supervisors[name];
  return {
    name: `crash-loop-${name.toLowerCase()}`,
    title: `a crash loop under ${name} stops at the first host`,
    guests: 2,
    withoutAgents: true,
    onlyByName: true,
    whyUnavailable: () =>
      packages === ''
        ? "set SUPERVISOR_PACKAGES to a directory with the guests' supervisors"
        : undefined,
    async prepare({ guests }) {
      const blocks = codeOf('docs/reboots/agent.md: PM2, supervisord and containers', 'text');
      const check = blocks[0].replace(/pids=.*/, pids.exec(blocks.join(''))[0]);
      await installExtraPackages(guests, packages);
      for (const guest of guests) {
        await addFakeKernel(guest);
        await guest.write('/srv/worker', worker, '755');
        await guest.write('/usr/local/bin/check-worker', check, '755');
        await guest.run(`systemctl disable --now supervisor podman-restart\n${setUp}`);
      }
    },

    async play(fleet) {
      const { guests } = fleet;
      const join = (await initOutside(fleet)).replace(/--serves.*/, `-- ${fakeKernelOptions}`);
      await fleet.order('groups', 'set', 'web', '--canary-for', '20s', '--soak', '3s');
      const warnings = async (check: string): Promise<boolean[]> => {
        const [joined] = await joinAll(fleet, `${join} --check ${check}`);
        const { output } = await fleet.ask('status');
        fleet.print(output);
        return [joined, output].map((text) => text.includes(`${unit} stays active`));
      };
      assert.deepEqual(await warnings(`unit:${unit}`), [true, true]);
      assert.deepEqual(await warnings('command:/usr/local/bin/check-worker'), [false, false]);

      await installKernel(guests, 'k2');
      await fleet.until('both have rebooted', () =>
        guests.every(({ boots }) => boots.length === 2),
      );
      await untilPatched(fleet);
      await installKernel(guests, 'k3-broken');
      await untilNamed(fleet, ['status'], 'resume --os-version k3-broken');
      fleet.print((await fleet.ask('status')).output);
      assert.deepEqual((await runningKernels(guests)).toSorted(), ['k2', 'k3-broken']);
    },
  };
}
