/** Updates that must reach the hosts, at the right time. */

import assert from 'node:assert/strict';
import { scriptOptions } from '../../../released/haproxy-script.ts';
import { updateHooks } from '../container/image.ts';
import { wholeUpdate } from '../debian.ts';
import { packageUnderTest } from '../guest-system.ts';
import {
  assertUpdated,
  installUpdate,
  keepInService,
  reactionMs,
  type Scenario,
  untilNamed,
} from '../scenario.ts';

export const slowDpkg: Scenario = {
  name: 'slow-dpkg',
  title: 'a host is not drained until dpkg has ended',
  guests: 1,
  async play(fleet) {
    const guest = fleet.guest(1);
    // Like a kernel package before update-grub, the update requests the reboot while dpkg still has
    // work to do.
    const wait = '#!/bin/sh\ntouch /run/waiting\nwhile [ -e /run/waiting ]; do sleep 2; done\n';
    await guest.write(`${updateHooks}/slow`, wait, '755');
    const lift = keepInService(fleet, guest, 'while dpkg runs');
    await guest.run(`systemd-run dpkg -i ${wholeUpdate}`);
    const isWaiting = async () => (await guest.run('find /run/ -maxdepth 1 -name waiting')) !== '';
    await fleet.until('dpkg waits in a hook', isWaiting);
    await guest.run('test -e /run/reboot-required');
    await fleet.hold('the host has stayed in service', reactionMs);
    await untilNamed(fleet, ['status'], 'dpkg');

    lift();
    await guest.run('rm /run/waiting');
    await fleet.until('dpkg has ended', async () => {
      const wasInService = fleet.serves(guest);
      const isRunning = (await guest.run('pidof dpkg || true')) !== '';
      assert.ok(wasInService || !isRunning, 'the host was drained before the end of dpkg');
      return !isRunning;
    });
    await assertUpdated(fleet);
  },
};

export const pausedVersion: Scenario = {
  name: 'paused-version',
  title: 'a host does not boot a paused kernel until that version is resumed',
  guests: 1,
  async play(fleet) {
    const guest = fleet.guest(1);
    await fleet.order('pause', '--os-version', fleet.versions.new);
    const lift = keepInService(fleet, guest, 'although its new kernel is paused');
    await installUpdate(fleet, guest);
    await fleet.hold('the host has stayed in service', reactionMs);
    assert.equal(await fleet.stateOf(guest), 'waiting');

    lift();
    await fleet.order('resume', '--os-version', fleet.versions.new);
    await assertUpdated(fleet);
  },
};

export const upgradedAgent: Scenario = {
  name: 'upgraded-agent',
  title: 'a released agent is upgraded in place, keeps its identity and settings, and reboots',
  guests: 1,
  beginsWith: 'the latest release',
  agentOptions: scriptOptions,
  async play(fleet) {
    const guest = fleet.guest(1);
    const identityAndSettings = async () => ({
      hosts: (await fleet.hosts()).map(({ id, name }) => ({ id, name })),
      settings: await guest.run('cd /etc/lockstep; stat -c %a reboot-agent.env; cat *.env'),
    });
    const before = await identityAndSettings();
    const lift = keepInService(fleet, guest, 'for the upgrade of its agent');
    await fleet.during(guest.runAsService(`dpkg -i ${packageUnderTest}`));
    assert.deepEqual(await identityAndSettings(), before);

    // The package does not restart the agent, so the released agent begins this reboot and the new
    // agent ends it.
    lift();
    await installUpdate(fleet, guest);
    await assertUpdated(fleet);
    assert.deepEqual(await identityAndSettings(), before);
  },
};
