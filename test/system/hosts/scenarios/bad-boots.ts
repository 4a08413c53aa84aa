/** Hosts that come back from a reboot, but not as they should. */
import assert from 'node:assert/strict';
import { webProgram } from '../guest-system.ts';
import {
  assertNoFailedRequest,
  assertRebootedInto,
  installUpdate,
  keepInService,
  reactionMs,
  type Scenario,
  untilDone,
  untilNamed,
  untilRebooted,
} from '../scenario.ts';

export const pinnedKernel: Scenario = {
  name: 'pinned-kernel',
  title: 'a host that GRUB boots into its old kernel serves, but does not count as patched',
  guests: 2,
  async play(fleet) {
    const [pinned, other] = [fleet.guest(1), fleet.guest(2)];
    // In the submenu, the new kernel and its recovery mode come first.
    await pinned.run(`sed -i 's/^GRUB_DEFAULT=.*/GRUB_DEFAULT="1>2"/' /etc/default/grub`);
    await installUpdate(fleet, pinned);
    await untilRebooted(fleet, pinned);
    await fleet.until(`${pinned.name} serves again`, () => fleet.serves(pinned));

    fleet.always(() => assert.ok(fleet.serves(pinned), `${pinned.name} has left service again`));
    await installUpdate(fleet, other);
    await untilRebooted(fleet, other);
    await untilDone(fleet, other);
    await fleet.hold(`${pinned.name} has not begun another reboot`, reactionMs);
    await assertRebootedInto(pinned, fleet.versions.old);
    await assertRebootedInto(other, fleet.versions.new);
    assertNoFailedRequest(fleet);
    assert.notEqual(await fleet.stateOf(pinned), 'failed');

    const patched = await fleet.ask('patched');
    assert.notEqual(patched.code, 0, `"patched" exits with 0: ${patched.output}`);
    for (const output of [patched.output, await fleet.order('status')]) {
      // The other host runs the new kernel, so its lines prove nothing.
      const lines = output.split('\n').filter((line) => !line.includes(other.name));
      assert.ok(
        [pinned.name, fleet.versions.new].every((name) => lines.join().includes(name)),
        `the output does not name ${pinned.name} and ${fleet.versions.new}: ${output}`,
      );
    }
  },
};

export const deadService: Scenario = {
  name: 'dead-service',
  title: 'an update that kills the web service stops at the first host, without any check',
  guests: 2,
  // The recipe's other options would notice the dead service too.
  agentOptions: '--group web',
  async play(fleet) {
    for (const guest of fleet.guests) {
      await guest.run(`rm ${webProgram}`);
      await guest.write(webProgram, '#!/bin/sh\nexit 1\n', '755');
      await guest.run('touch /run/reboot-required');
    }
    await fleet.until('a host has rebooted', () =>
      fleet.guests.some(({ boots }) => boots.length > 1),
    );
    const others = fleet.guests.filter(({ boots }) => boots.length === 1);
    assert.equal(others.length, fleet.guests.length - 1);
    for (const guest of others) keepInService(fleet, guest, 'although the first host is broken');

    // Without a drain command, requests fail until HAProxy has noticed the shutdown.
    await fleet.until('HAProxy has noticed', () => fleet.down.length === 1);
    await untilNamed(fleet, ['status'], 'web.service');
    fleet.requests.failures.length = 0;
    await fleet.hold('the other hosts have stayed in service', reactionMs);
    assertNoFailedRequest(fleet);
  },
};

export const endlessBootJob: Scenario = {
  name: 'endless-boot-job',
  title: 'a boot job that never ends is a red check, until it is stopped',
  guests: 1,
  async play(fleet) {
    const guest = fleet.guest(1);
    const unit = `[Service]
Type=oneshot
ExecStart=/bin/sleep infinity
[Install]
WantedBy=multi-user.target
`;
    await guest.write('/etc/systemd/system/endless.service', unit);
    await guest.run('systemctl enable endless.service');
    await fleet.order('now', guest.name);
    await untilRebooted(fleet, guest);
    await untilNamed(fleet, ['status', guest.name], 'endless.service');
    assert.match(await fleet.order('status', guest.name), /check is failing.*endless\.service/);
    assert.equal(await guest.run('systemctl is-active lockstep-reboot-agent'), 'active');
    assert.equal(await fleet.stateOf(guest), 'verifying');

    await guest.run('systemctl stop endless.service');
    await untilDone(fleet, guest);
    await assertRebootedInto(guest, fleet.versions.old);
    assertNoFailedRequest(fleet);
  },
};
