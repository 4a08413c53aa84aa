/** What only dnf does. Each case begins with version 1.0-1 of `lib` and `shop` installed. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import type { DnfHost } from './dnf-host.ts';
import { type Cases, signal, testFiles } from './package-host.ts';

const advisory = `<updates><update type="security" from="test" status="final" version="1">
<id>TEST-1</id><title>lib</title><issued date="2026-01-01 00:00:00"/><pkglist><collection>
<package name="lib" epoch="0" version="1.1" release="1" arch="noarch"><filename>lib.rpm</filename></package>
</collection></pkglist></update></updates>`;

export const dnfCases: Cases<DnfHost> = {
  async 'only the listed versions are installed, even if the metadata has changed since'(host) {
    host.publish('security', 'lib=1.1-1');
    const { packages } = await host.pending();
    host.publish('security', 'lib=1.1-1', 'lib=1.2-1', 'shop=1.1-1');
    await host.pending();
    assert.deepEqual(await host.install(packages), { isDone: true });
    assert.deepEqual(host.installed(), ['lib=1.1-1', 'shop=1.0-1']);
  },

  async 'lock files from before a power cut cause no wait'(host) {
    host.publish('security', 'lib=1.1-1');
    const { packages } = await host.pending();
    const lock =
      'cd /var/lib/agent/installation/dnf-cache; printf 1 | tee download_lock.pid metadata_lock.pid';
    host.run(lock);
    assert.deepEqual((await host.pending()).packages, packages);
    host.run(lock);
    assert.deepEqual(await host.install(packages), { isDone: true });
  },

  async 'a blocked version is not replaced by an older one that nobody has tested'(host) {
    host.blocked = ['lib=1.2-1'];
    host.publish('security', 'lib=1.1-1', 'lib=1.2-1');
    const { packages, skipped } = await host.pending();
    assert.deepEqual({ packages, skipped }, { packages: [], skipped: ['lib=1.2-1'] });
  },

  async 'a kernel, a replacement and both architectures of a library are listed and installed'(
    host,
  ) {
    host.add('kernel=1:6.1-1', 'multi.x86_64=1-1', 'multi.i686=1-1');
    host.publish('security', 'kernel=1:6.2-1', 'store=1-1', 'multi.x86_64=2-1', 'multi.i686=2-1');
    const { packages } = await host.pending();
    assert.deepEqual(packages, ['kernel=1:6.2-1', 'multi:i686=2-1', 'multi=2-1', 'store=1-1']);
    assert.deepEqual(await host.install(packages), { isDone: true });
    assert.deepEqual(await host.installer.installedAmong?.(packages, signal), packages);
    assert.deepEqual(host.installed('kernel'), ['kernel=1:6.1-1', 'kernel=1:6.2-1']);
    assert.deepEqual(await host.pending(), { packages: [], fault: undefined });
  },

  async 'excludes from dnf.conf and automatic.conf apply together with blocks'(host) {
    host.add('kernel=1:6.1-1');
    host.publish('security', 'kernel=1:6.2-1', 'lib=1.1-1', 'shop=1.1-1');
    host.run(`echo exclude=shop >>/etc/dnf/dnf.conf
      printf '[base]\\nexclude = other,\\n  kernel*\\n' >/etc/dnf/automatic.conf`);
    assert.deepEqual((await host.pending()).packages, ['lib=1.1-1']);
    host.blocked = ['lib=1.1-1'];
    assert.deepEqual((await host.pending()).packages, []);
  },

  async 'an update that needs a locked package is reported, and holds up no other'(host) {
    host.add('kernel=1:6.1-1');
    host.publish('security', 'shop=1:2.0~rc1+b1-1', 'lib=1.1-1', 'kernel=1:6.2-1');
    host.lock('lib');
    assert.deepEqual((await host.update()).listed, ['kernel=1:6.2-1']);
    assert.match((await host.pending()).heldBack ?? '', /dnf is holding back .*shop/);
  },

  async "only security updates are installed if dnf-automatic's configuration says so"(host) {
    host.publish('security', 'lib=1.1-1', 'shop=1.1-1');
    writeFileSync('/tmp/updateinfo.xml', advisory);
    host.run(`modifyrepo_c /tmp/updateinfo.xml /srv/origins/security/repodata
      printf '[commands]\\nupgrade_type = security\\n' >/etc/dnf/automatic.conf`);
    assert.deepEqual(await host.update(), {
      listed: ['lib=1.1-1'],
      installed: ['lib=1.1-1', 'shop=1.0-1'],
    });
    assert.deepEqual(await host.pending(), { packages: [], fault: undefined });
  },

  async 'unsigned metadata or packages never count as no updates, and are never installed'(host) {
    host.publish('security', 'lib=1.1-1');
    host.addRepository('security', 'security', 'repo_gpgcheck=1');
    assert.match((await host.check()).fault ?? '', /^dnf /);
    host.addRepository('security', 'security');
    host.run('sed -i s/gpgcheck=0/gpgcheck=1/ /etc/yum.repos.d/security.repo');
    // dnf 5 checks the signatures only when it installs.
    const { packages, fault } = await host.check();
    if (fault === undefined)
      assert.deepEqual(
        { ...(await host.install(packages)), why: '' },
        { isDone: false, hasBegun: false, why: '' },
      );
    assert.deepEqual(host.installed(), ['lib=1.0-1', 'shop=1.0-1']);
  },

  async 'a script that fails before its package is unpacked counts against the update'(host) {
    host.publish('security', 'shop=7.0-1');
    const result = await host.install((await host.pending()).packages);
    assert.deepEqual({ ...result, why: '' }, { isDone: false, hasBegun: true, why: '' });
  },

  async 'after a script has failed, the exit code of dnf decides'(host) {
    host.add('kernel=1:6.1-1');
    const isDnf5 = host.run('dnf --version').startsWith('dnf5');
    for (const update of ['shop=8.0-1', 'kernel=1:6.3-1']) {
      host.publish('security', update);
      const result = await host.install((await host.pending()).packages);
      assert.equal(
        result.isDone || (isDnf5 && /exit code [1-9]/.test(result.why)),
        true,
        result.why,
      );
    }
  },

  async 'a kernel without its initramfs fails the installation, and a retry reruns its scripts'(
    host,
  ) {
    host.add('kernel=1:6.1-1');
    host.run('echo BOOT_IMAGE=/vmlinuz >/tmp/cmdline; mount --bind /tmp/cmdline /proc/cmdline');
    host.publish('security', 'kernel=1:6.4-1');
    const { packages } = await host.pending();
    const result = await host.install(packages);
    assert.deepEqual({ ...result, why: '' }, { isDone: false, hasBegun: true, why: '' });
    host.run('touch /etc/repaired');
    assert.deepEqual(await host.install(packages), { isDone: true });
  },

  async 'a conflict with a local package does not count against the update'(host) {
    host.add('local=1-1');
    host.publish('security', 'lib=3.0-1');
    const result = await host.install((await host.pending()).packages);
    assert.deepEqual({ ...result, why: '' }, { isDone: false, hasBegun: false, why: '' });
  },

  async "the host's own includepkgs let no blocked version in"(host) {
    host.blocked = ['shop=1.1-1'];
    host.publish('security', 'lib=1.1-1', 'shop=1.1-1');
    host.addRepository('security', 'security', 'includepkgs=lib,shop');
    host.run('echo includepkgs=lib,shop,base >>/etc/dnf/dnf.conf');
    assert.deepEqual((await host.update()).installed, ['lib=1.1-1', 'shop=1.0-1']);
  },

  async 'a repository file that cannot be parsed never counts as no updates'(host) {
    host.createRepository('other', ['base=1-1']);
    host.addRepository('other', 'other');
    host.publish('security', 'lib=1.1-1');
    host.addRepository('security', 'security', 'enabled 1');
    assert.match((await host.check()).fault ?? '', /^dnf /);
  },

  async 'the advice also covers an old version that cannot be removed'(host) {
    host.add('old=1-1');
    host.publish('security', 'old=2-1');
    assert.equal((await host.install((await host.pending()).packages)).isDone, false);
    host.run(/fails, "(.*)"$/.exec((await host.check()).fault ?? '')?.[1] ?? 'false');
    assert.deepEqual([(await host.pending()).packages, host.installed('old')], [[], ['old=2-1']]);
  },

  async "the advice for someone else's interrupted transaction gets the host updating again"(host) {
    host.publish('security', 'lib=1.1-1', 'shop=1.1-1');
    host.run(`rpm -i ${testFiles}lib=1.1-1.rpm`);
    const { agent } = host;
    assert.deepEqual((await host.check(agent.installer)).packages, []);
    const obstacle = await agent.obstacle(signal);
    assert.equal(obstacle?.cause, 'half-installed');
    host.run(`yes | ${/run "(.*?)"/.exec(obstacle.why)?.[1]}`);
    assert.deepEqual((await host.pending(agent.installer)).packages, ['shop=1.1-1']);
    assert.equal(await agent.obstacle(signal), undefined);
  },

  async 'a pinned Amazon Linux reports a newer release, and moves only when told to'(host) {
    const [first, second] = ['2023.9.1', '2023.10.1'];
    host.add(`system-release=${first}-1`);
    host.createRepository(first, [`system-release=${first}-1`, 'lib=1.0-1']);
    host.createRepository('latest', [`system-release=${first}-1`]);
    host.createRepository(`vendor-${first}`, ['shop=1.0-1']);
    host.addRepository('amazonlinux', '$releasever');
    host.addRepository('vendor', 'vendor-$releasever');
    host.run(`echo 'ID="amzn"' >/etc/os-release; rm /etc/dnf/vars/releasever`);
    assert.deepEqual(await host.pending(), { packages: [], fault: undefined });

    for (const folder of [second, 'latest'])
      host.createRepository(folder, [`system-release=${second}-1`, 'lib=1.1-1']);
    host.createRepository(`vendor-${second}`, ['shop=1.0-1']);
    const { installer } = host;
    const { packages, heldBack = '' } = await host.pending(installer);
    assert.deepEqual(packages, []);
    assert.match(
      heldBack,
      /^Amazon Linux 2023.10.1 is available, but this host is pinned to 2023.9.1/,
    );
    host.run(heldBack.split('run: ')[1] ?? '');
    const next = await host.pending(installer);
    assert.deepEqual(next.packages, ['lib=1.1-1', `system-release=${second}-1`]);
    assert.deepEqual(await host.install(next.packages), { isDone: true });
    assert.deepEqual(await host.pending(), { packages: [], fault: undefined });

    host.run('rm -r /srv/origins/latest');
    assert.match((await host.check()).fault ?? '', /cannot tell whether Amazon Linux has a newer/);
  },

  async 'a new core package requests a reboot, without yum-utils or a script'(host) {
    host.publish('security', 'lib=1.0-1');
    host.run("touch -d '1 minute ago' /var/lib/rpm/rpmdb.sqlite");
    assert.deepEqual(await host.agent.needsReboot(signal), { needed: 'no' });
    host.run('sleep 2');
    host.add('kernel=1:6.1-1');
    assert.deepEqual(await host.agent.needsReboot(signal), {
      needed: 'yes',
      reason: 'needs-restarting -r',
    });
  },
};
