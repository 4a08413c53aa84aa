/**
 * Updates that the agent installs with the real dnf and rpm. The kernels are only files and names.
 */
import assert from 'node:assert/strict';
import type { Fleet } from '../fleet.ts';
import type { Guest } from '../guest.ts';
import { messages, startWebhook, webhook } from '../init-and-join.ts';
import type { RpmPackage } from '../rpm-package.ts';
import { RpmRepository } from '../rpm-repository.ts';
import {
  assertNoFailedRequest,
  assertPatchedWithoutBlock,
  assertUnproven,
  type Scenario,
  untilNamed,
  untilPatched,
  untilProven,
} from '../scenario.ts';

const repository = new RpmRepository();
const agentOptions =
  '--group web --serves http://127.0.0.1:8080/health --install dnf --poll 5s --verify-within 20s';

/** A copy of Debian's zlib that the web service loads. Its file name changes with its version. */
function library(version: number, { isBroken = false } = {}): RpmPackage {
  return {
    name: 'libweb',
    version: `1:${version}-1.el9`,
    files: { 'usr/lib/web/check': `#!/bin/sh\nexit ${isBroken ? 1 : 0}\n` },
    prepare: `cp -L /usr/lib/*-linux-gnu/libz.so.1 usr/lib/web/libweb.so.${version}
      ln -s libweb.so.${version} usr/lib/web/libweb.so`,
    architecture: process.arch === 'x64' ? 'x86_64' : 'aarch64',
  };
}

const kernelName = (version: string): string => `${version}.amzn2023.x86_64`;

/** `needs-restarting` doesn't know this package name. */
function kernel(version: string): RpmPackage {
  return {
    name: 'kernel6.12',
    version: `1:${version}.amzn2023`,
    tags: 'Provides: installonlypkg(kernel)',
    files: { [`boot/vmlinuz-${kernelName(version)}`]: '' },
  };
}

/** Makes a container look like a machine that has booted its newest kernel. */
const fakeBoot = `[Unit]
DefaultDependencies=no
Before=sysinit.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -ec 'ls -v /boot | sed -n s/vmlinuz-//p | tail -n 1 >/run/kernel; mount --bind /run/kernel /proc/sys/kernel/osrelease; rm /run/systemd/container'
[Install]
WantedBy=sysinit.target
`;

const webSettings = `[Service]
Environment=LD_PRELOAD=/usr/lib/web/libweb.so
ExecStartPre=/usr/lib/web/check
`;

async function prepare(fleet: Fleet): Promise<void> {
  const tool = { name: 'tool', version: '1-1' };
  await repository.start(fleet, [library(1), kernel('6.12.9-1'), tool]);
  for (const guest of fleet.guests) {
    await guest.run('mkdir /etc/systemd/system/web.service.d');
    await guest.write('/etc/systemd/system/web.service.d/library.conf', webSettings);
    await guest.write('/etc/systemd/system/fake-boot.service', fakeBoot);
    await guest.run(
      'systemctl daemon-reload; systemctl enable --now fake-boot; systemctl restart web',
    );
  }
}

function versionsOf(guest: Guest, name: string): Promise<string> {
  return guest.run(`rpm -q --qf '%{VERSION} ' ${name}`).catch(() => '');
}

async function untilAllHave(fleet: Fleet, name: string, versions: string): Promise<void> {
  const allHave = async () =>
    (await Promise.all(fleet.guests.map((guest) => versionsOf(guest, name)))).every(
      (one) => one === versions,
    );
  await fleet.until(`all hosts have ${name} ${versions}`, allHave);
}

async function rollOutLibrary(fleet: Fleet): Promise<void> {
  await untilPatched(fleet);
  await repository.offer(fleet, library(2));
  await untilAllHave(fleet, 'libweb', '2');
  await untilPatched(fleet);
  for (const guest of fleet.guests) {
    assert.equal(guest.boots.length, 2);
    await guest.run('grep -q "libweb.so.2$" /proc/$(systemctl show -P MainPID web)/maps');
  }
  assertNoFailedRequest(fleet);
}

export const dnfLibrary: Scenario = {
  name: 'dnf-library',
  title: 'dnf installs a library inside a slot, and no service keeps running the old one',
  usesDnf: true,
  guests: 2,
  agentOptions,
  prepare,
  play: rollOutLibrary,
};

export const dnfWarning: Scenario = {
  name: 'dnf-warning',
  title: 'a warning from a package script neither fails a host nor blocks the kernel beside it',
  usesDnf: true,
  guests: 2,
  agentOptions,
  prepare,
  async play(fleet) {
    await fleet.order('groups', 'set', 'web', '--canary', 'web', '--canary-for', '10s');
    await untilPatched(fleet);
    await startWebhook(fleet);
    await fleet.order('fleet', 'set', '--notify', webhook, '--notify-on', 'incidents');
    messages.length = 0;
    const scripts = '%posttrans\n[ -d /nonexistent ] && echo x';
    await repository.offer(fleet, kernel('6.12.10-1'), { name: 'tool', version: '2-1', scripts });
    await untilAllHave(fleet, 'tool', '2');
    await assertPatchedWithoutBlock(fleet);
    for (const guest of fleet.guests)
      assert.equal(await guest.run('cat /run/kernel'), kernelName('6.12.10-1'));
    assert.deepEqual(messages, []);
    assertNoFailedRequest(fleet);
  },
};

/** Needs one command on the broken host. */
async function rollOutBadLibrary(fleet: Fleet): Promise<void> {
  await repository.offer(fleet, library(3, { isBroken: true }));
  await untilNamed(fleet, ['patched'], 'libweb=1:3-1.el9 is blocked');
  const versions = await Promise.all(fleet.guests.map((guest) => versionsOf(guest, 'libweb')));
  assert.deepEqual(versions.toSorted(), ['2', '2', '3']);
  fleet.print(`\n${(await fleet.ask('status')).output}`);
  await repository.offer(fleet, library(4));
  await fleet.guests[versions.indexOf('3')].run(
    'dnf --assumeyes --refresh upgrade libweb; systemctl restart web',
  );
  await untilAllHave(fleet, 'libweb', '4');
  await untilPatched(fleet);
}

async function rollOutKernel(fleet: Fleet): Promise<void> {
  const boots = fleet.guests.map((guest) => guest.boots.length);
  await repository.offer(fleet, kernel('6.12.10-1'));
  await untilAllHave(fleet, 'kernel6.12', '6.12.9 6.12.10');
  await untilPatched(fleet);
  for (const [at, guest] of fleet.guests.entries()) {
    assert.equal(await guest.run('cat /run/kernel'), kernelName('6.12.10-1'));
    assert.equal(guest.boots.length, boots[at] + 1);
  }
}

async function cutPowerDuringInstallation(fleet: Fleet): Promise<void> {
  await fleet.guest(1).run('touch /etc/cut-power');
  const postinst = `if rm /etc/cut-power; then systemctl reboot --force --force; sleep 60; fi`;
  const scripts = '%posttrans\ntouch /etc/configured';
  const boots = fleet.guest(1).boots.length;
  await repository.offer(fleet, { name: 'tool', version: '2-1', postinst, scripts });
  await untilAllHave(fleet, 'tool', '2');
  await untilPatched(fleet);
  assert.equal(fleet.guest(1).boots.length, boots + 1);
  for (const guest of fleet.guests) await guest.run('test -e /etc/configured');
}

export const dnfFix: Scenario = {
  name: 'dnf-fix',
  title: 'with dnf, the fixes of a library and of the kernel are proven once every host runs them',
  usesDnf: true,
  guests: 2,
  agentOptions,
  prepare,
  async play(fleet) {
    await untilPatched(fleet);
    for (const [update, fix, before] of [
      [library(2), 'libweb>=2-1.el9', /it has libweb 1:1-1.el9/],
      [kernel('6.12.10-1'), 'kernel>=6.12.10-1.amzn2023', /it runs 6.12.9-1.amzn2023.x86_64/],
    ] as const) {
      await repository.upload(update);
      const publishedAt = Date.now();
      await assertUnproven(fleet, fix, before);
      await fleet.order('groups', 'open', '--all', '--for', '4h', '--reason', 'CVE');
      await untilProven(fleet, fix, publishedAt);
    }
    for (const guest of fleet.guests) {
      assert.equal(await guest.run('cat /run/kernel'), kernelName('6.12.10-1'));
      await guest.run('grep -q "libweb.so.2$" /proc/$(systemctl show -P MainPID web)/maps');
    }
    assertNoFailedRequest(fleet);
  },
};

export const dnfMonth: Scenario = {
  name: 'dnf-month',
  title:
    'with dnf: a good library, a bad one and its fix, a kernel, a power cut and an unreachable repository',
  usesDnf: true,
  guests: 3,
  agentOptions,
  prepare,
  async play(fleet) {
    await fleet.order('groups', 'set', 'web', '--canary', 'web', '--canary-for', '10s');
    for (const step of [
      rollOutLibrary,
      rollOutKernel,
      cutPowerDuringInstallation,
      rollOutBadLibrary,
    ])
      await step(fleet);
    repository.isAway = true;
    await repository.checkNow(fleet);
    await untilNamed(fleet, ['patched'], 'dnf ');
    repository.isAway = false;
    await repository.checkNow(fleet);
    await untilPatched(fleet);
    fleet.print(`\n${await fleet.order('history')}`);
    fleet.print(`${fleet.requests.count} requests, ${fleet.requests.failures.length} failed`);
    assertNoFailedRequest(fleet);
  },
};
