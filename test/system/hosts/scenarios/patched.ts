/** What `patched` and the built-in checks notice on a real host, and how soon. */
import assert from 'node:assert/strict';
import { Repository } from '../repository.ts';
import {
  assertNoFailedRequest,
  assertUnproven,
  installUpdate,
  longMs,
  type Scenario,
  untilDone,
  untilNamed,
  untilPatched,
  untilProven,
  untilRebooted,
} from '../scenario.ts';

const repository = new Repository();
const serves = '--group web --serves http://127.0.0.1:8080/health';
const libssl = '$(echo /usr/lib/*/libssl.so.3)';
/** Replaces the file as an update of libssl3 does. */
const replaceLibssl = `cp ${libssl} ${libssl}.new; mv ${libssl}.new ${libssl}`;

export const libraryWithoutNeedrestart: Scenario = {
  name: 'library-without-needrestart',
  title: 'a pending security update fails "patched", and a replaced libssl3 reboots the host once',
  guests: 1,
  agentOptions: `${serves} --poll 10s`,
  async prepare(fleet) {
    await repository.start(fleet);
    await fleet.guest(1).run('dpkg --purge needrestart; systemctl start nginx');
  },
  async play(fleet) {
    const guest = fleet.guest(1);
    await repository.offer(fleet, { name: 'site', version: '2', postinst: replaceLibssl });
    await untilNamed(fleet, ['patched'], 'security updates are not installed: site');
    await fleet.during(guest.runAsService('apt-get -qq install site'));
    await untilRebooted(fleet, guest);
    await untilDone(fleet, guest);
    await untilPatched(fleet);
    assert.match(await fleet.order('history'), /services run replaced code: .*nginx/);
    await fleet.hold('it does not reboot again', 30_000);
    assert.equal(guest.boots.length, 2);
  },
};

export const backupDuringInstallation: Scenario = {
  name: 'backup-during-installation',
  title: "an installation neither restarts a timer's running job nor waits for it",
  guests: 1,
  agentOptions: `${serves} --install apt --poll 10s`,
  prepare: (fleet) => repository.start(fleet),
  async play(fleet) {
    const guest = fleet.guest(1);
    const library = '/usr/local/lib/backup/libz.so.1';
    const job = `[Service]\nType=oneshot\nEnvironment=LD_PRELOAD=${library}\nExecStart=/bin/sleep 1h\n`;
    await guest.write('/etc/systemd/system/backup.service', job);
    await guest.write(
      '/etc/systemd/system/backup.timer',
      '[Timer]\nOnActiveSec=0\nAccuracySec=1\n',
    );
    await guest.run(
      `install -D /usr/lib/*/libz.so.1 ${library}; systemctl start backup.timer; sleep 3`,
    );
    const pidOfJob = 'systemctl show --value --property MainPID backup';
    const before = await guest.run(pidOfJob);
    const postinst = `cp ${library} ${library}.new; mv ${library}.new ${library}`;
    await repository.offer(fleet, { name: 'site', version: '2', postinst });
    await untilDone(fleet, guest);
    await untilPatched(fleet);
    assert.match(await guest.run('needrestart -b -l -r l'), /backup\.service/);
    assert.deepEqual([await guest.run(pidOfJob), guest.boots.length], [before, 1]);
  },
};

export const urgentFix: Scenario = {
  name: 'urgent-fix',
  title: 'opening the groups installs a fix that was published after the hourly check',
  guests: 2,
  agentOptions: `${serves} --install apt`,
  prepare: (fleet) => repository.start(fleet),
  async play(fleet) {
    await untilPatched(fleet);
    await repository.upload(fleet, { name: 'site', version: '2' });
    const publishedAt = Date.now();
    await fleet.order('groups', 'open', '--all', '--reason', 'CVE');
    assert.equal((await fleet.ask('patched')).code, 5);
    await assertUnproven(fleet, 'site>=2', /it has site 1/);
    await untilNamed(fleet, ['history'], 'installing');
    fleet.print(
      `the first installation began after ${Math.round((Date.now() - publishedAt) / 1_000)} s`,
    );
    await untilProven(fleet, 'site>=2', publishedAt);
    for (const guest of fleet.guests)
      assert.match(await guest.run('dpkg-query --show site'), /\t2$/);
    await untilPatched(fleet);
    assertNoFailedRequest(fleet);
  },
};

export const vendorFix: Scenario = {
  name: 'vendor-fix',
  title: "without --install, an opening refreshes the lists, and a vendor's fix is proven",
  guests: 2,
  agentOptions: serves,
  async prepare(fleet) {
    await repository.start(fleet);
    for (const guest of fleet.guests) await guest.run('systemctl start nginx');
  },
  async play(fleet) {
    const onAll = (script: string) =>
      fleet.during(Promise.all(fleet.guests.map((guest) => guest.runAsService(script))));
    await untilPatched(fleet);
    repository.isAway = true;
    await repository.upload(fleet, { name: 'site', version: '2' });
    await fleet.order('groups', 'open', '--all', '--for', '4h', '--reason', 'CVE');
    await untilNamed(fleet, ['patched'], 'since its group was opened: apt-get update');
    repository.isAway = false;
    await untilNamed(fleet, ['patched'], 'security updates are not installed: site');

    const fix = { name: 'site', version: '1:3', source: 'shop', postinst: replaceLibssl };
    await repository.uploadAsVendor(fleet, fix);
    const publishedAt = Date.now();
    await assertUnproven(fleet, 'site>=3', /2 of 2 hosts lack version 3/);
    await onAll('sh -c "until apt-get -qq update; do sleep 2; done; apt-get -qq install site"');
    await assertUnproven(fleet, 'shop>=3', /services run replaced code: .*nginx/);
    await untilProven(fleet, 'shop>=3', publishedAt);
    assert.deepEqual(
      fleet.guests.map(({ boots }) => boots.length),
      [2, 2],
    );
    await untilPatched(fleet);
    assertNoFailedRequest(fleet);
  },
};

export const lostMount: Scenario = {
  name: 'lost-mount',
  title: 'a nofail mount that is missing after a reboot fails the host, but optional ones do not',
  guests: 1,
  agentOptions: `${serves} --poll 10s --verify-within 1m`,
  async play(fleet) {
    const guest = fleet.guest(1);
    const options = { data: 'nofail', spare: 'noauto', share: 'nofail,_netdev' };
    const lines = Object.entries(options).map(
      ([name, option]) => `/run/disk /srv/${name} none bind,${option}`,
    );
    // Their source is gone after a reboot.
    for (const name of Object.keys(options)) {
      await guest.run(`mkdir -p /etc/systemd/system/srv-${name}.mount.d /srv/${name}`);
      await guest.write(
        `/etc/systemd/system/srv-${name}.mount.d/disk.conf`,
        '[Unit]\nAssertPathIsDirectory=/run/disk\n',
      );
    }
    await guest.run(`printf '${lines.join('\\n')}\\n' >>/etc/fstab; mkdir /run/disk; systemctl daemon-reload
      systemctl start srv-data.mount srv-spare.mount srv-share.mount`);
    await installUpdate(fleet, guest);
    const hasFailed = async () => (await fleet.stateOf(guest)) === 'failed';
    await fleet.until('the host has failed', hasFailed, longMs);
    assert.match((await fleet.ask('status')).output, /no longer mounted: \/srv\/data \(\w+\);/);
    await guest.run('mkdir -p /run/disk; systemctl start srv-data.mount');
    await untilDone(fleet, guest);
  },
};
