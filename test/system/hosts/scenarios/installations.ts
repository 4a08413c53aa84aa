/** Updates that the agent installs inside its slot. */
import assert from 'node:assert/strict';
import type { Guest } from '../guest.ts';
import { Repository } from '../repository.ts';
import {
  assertNoFailedRequest,
  longMs,
  type Scenario,
  untilNamed,
  untilPatched,
} from '../scenario.ts';

const repository = new Repository();
const agentOptions = '--group web --serves http://127.0.0.1:8080/health --install apt --poll 10s';
const restartWeb = 'systemctl stop web; sleep 15; systemctl start web';

function siteVersion(guest: Guest): Promise<string> {
  return guest.run("dpkg-query --list site | awk 'END { print $3, $1 }'");
}

export const updateInSlot: Scenario = {
  name: 'update-in-slot',
  title: 'an update that restarts the web service fails no request, but does so without a slot',
  guests: 2,
  agentOptions,
  prepare: (fleet) => repository.start(fleet),
  async play(fleet) {
    await untilPatched(fleet);
    // As the update of a library would, through needrestart.
    const postinst = `systemctl restart lockstep-reboot-agent; ${restartWeb}`;
    await repository.offer(fleet, { name: 'site', version: '2', postinst });
    const isDone = async () => (await fleet.hosts()).every(({ state }) => state === 'done');
    await fleet.until('both hosts are done', isDone, 10 * 60_000);
    await untilPatched(fleet);
    for (const guest of fleet.guests)
      assert.deepEqual([await siteVersion(guest), guest.boots.length], ['2 ii', 1]);
    assertNoFailedRequest(fleet);
    fleet.print(`inside the slot: ${fleet.requests.count} requests, 0 failed`);

    fleet.liftRules();
    await Promise.all(
      fleet.guests.map((guest) => guest.run('systemctl stop lockstep-reboot-agent')),
    );
    await repository.offer(fleet, { name: 'site', version: '3', postinst: restartWeb });
    await fleet.during(
      Promise.all(fleet.guests.map((guest) => guest.runAsService('unattended-upgrade'))),
    );
    fleet.print(`as the timer does it: ${fleet.requests.failures.length} failed`);
    assert.notDeepEqual(fleet.requests.failures, []);
  },
};

export const failedUpdates: Scenario = {
  name: 'failed-updates',
  title:
    'a host goes on serving with a repository that is away, a full /boot, or a script that fails',
  guests: 1,
  agentOptions,
  async prepare(fleet) {
    await repository.start(fleet);
    repository.isAway = true;
  },
  async play(fleet) {
    const guest = fleet.guest(1);
    const untilServes = () =>
      fleet.until(
        'it serves again',
        async () => fleet.serves(guest) && !(await fleet.holdsSlot(guest)),
      );
    await untilNamed(fleet, ['patched'], 'apt-get update');
    repository.isAway = false;

    await guest.run('mount -t tmpfs -o size=64k boot /boot');
    await repository.offer(fleet, {
      name: 'site',
      version: '2',
      files: { 'boot/image': 'x'.repeat(1 << 20) },
    });
    await untilNamed(fleet, ['history'], 'the installation failed');
    await untilServes();
    assert.equal(await siteVersion(guest), '1 ii');
    await guest.run(
      'grep -q "No space left" /var/lib/lockstep-reboot-agent/installation/log; umount /boot',
    );

    await repository.offer(fleet, { name: 'site', version: '3', postinst: 'exit 1' });
    const isHalfInstalled = async () =>
      (await fleet.ask('patched')).output.includes('dpkg --configure -a');
    await fleet.until('"patched" names the half-installed package', isHalfInstalled, 10 * 60_000);
    await untilServes();
    fleet.print(await fleet.order('history'));
    assertNoFailedRequest(fleet);
  },
};

export const fullDisk: Scenario = {
  name: 'full-disk',
  title: 'a full /boot on the canary is named, and does not keep the update from other hosts',
  guests: 2,
  agentOptions,
  prepare: (fleet) => repository.start(fleet),
  async play(fleet) {
    const [full, other] = fleet.guests;
    await fleet.order('groups', 'set', 'web', '--canary', 'web', '--canary-for', '15s');
    await fleet.order('pause', '--host', other.name);
    await full.run('mount -t tmpfs -o size=64k boot /boot');
    const files = { 'boot/image': 'x'.repeat(1 << 20) };
    await repository.offer(fleet, { name: 'site', version: '2', files });
    await untilNamed(fleet, ['history'], 'the installation failed');
    await fleet.order('resume', '--host', other.name);
    fleet.print(await fleet.order('history'));
    assert.match(await fleet.order('history'), /the installation failed: \/boot /);

    await fleet.until('the other host has it', async () => (await siteVersion(other)) === '2 ii');
    fleet.print((await fleet.ask('status')).output);
    await full.run('umount /boot');
    await fleet.until('it retries', async () => (await siteVersion(full)) === '2 ii', longMs);
    await untilPatched(fleet);
    assertNoFailedRequest(fleet);
  },
};
