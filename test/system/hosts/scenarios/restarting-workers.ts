/** Services that systemd restarts during a canary period. */
import assert from 'node:assert/strict';
import { setUpWithOutsideStore } from '../init-and-join.ts';
import { installUpdate, type Scenario, untilDone, untilNamed, untilRebooted } from '../scenario.ts';

const workers = {
  // Restarts too quickly for a poll to see its exit status.
  quick: `ExecStart=/bin/sh -c 'sleep 20; test ! -e /run/crash'`,
  slow: 'ExecStartPre=/bin/sleep 4\nExecStart=/bin/sleep 17\nExecStopPost=/bin/sleep 4\nRestartSec=15',
  limited: 'ExecStart=/bin/sleep infinity\nRuntimeMaxSec=20',
};

export const restartingWorkers: Scenario = {
  name: 'restarting-workers',
  title: 'workers that restart by design keep a canary healthy, but one that crashes does not',
  guests: 1,
  async prepare(fleet) {
    for (const [name, settings] of Object.entries(workers)) {
      const unit = `[Service]\nRestart=always\n${settings}\n[Install]\nWantedBy=multi-user.target\n`;
      await fleet.guest(1).write(`/etc/systemd/system/${name}.service`, unit);
      await fleet.guest(1).run(`systemctl enable --now ${name}`);
    }
  },
  setUp: (fleet) => setUpWithOutsideStore(fleet, '-- --check unit:slow.service'),

  async play(fleet) {
    const guest = fleet.guest(1);
    await fleet.order('groups', 'set', 'web', '--canary-for', '1h');
    await installUpdate(fleet, guest);
    await untilRebooted(fleet, guest);
    await untilDone(fleet, guest);
    await fleet.until('each worker has restarted twice', async () => {
      const names = Object.keys(workers).join(' ');
      const counts = await guest.run(`systemctl show --value --property NRestarts ${names}`);
      return counts.split(/\s+/).every((count) => Number(count) >= 2);
    });
    const log = await guest.run('journalctl --boot --unit lockstep-reboot-agent');
    assert.match(log, /slot released/);
    assert.doesNotMatch(log, /counts as down/);

    await guest.run('touch /run/crash');
    await untilNamed(fleet, ['status'], 'quick.service (restarted');
  },
};
