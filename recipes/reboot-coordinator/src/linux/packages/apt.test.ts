import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeRoot } from '../../../test/support/fake-root.ts';
import { LinuxHost } from '../host/linux-host.ts';
import { apt } from './apt.ts';

const onLinux = { skip: process.platform !== 'linux' && 'the agent needs Linux' };

/** The lines of a real dry run that matter, for packages given as `NAME OLD NEW [ARCHITECTURE]`. */
function upgrading(...packages: string[]): string {
  const rows = packages.map((one) => one.split(' '));
  const names = rows
    .filter(([, old]) => old !== '-')
    .map(([name, , , architecture]) => (architecture === 'i386' ? `${name}:i386` : name));
  const lines = (action: string) =>
    rows.map(
      ([name, old, version, architecture = 'amd64']) =>
        `${name} ${old} ${old === '-' ? '-' : architecture} none < ${version} ${architecture} none ${action}`,
    );
  return [
    `Packages that will be upgraded: ${names.join(' ')}`,
    'APT::Architecture=amd64',
    '',
    ...lines('/var/cache/apt/archives/a.deb'),
    ...lines('**CONFIGURE**'),
  ].join('\n');
}

const rejecting = (name: string) => `Checking: ${name} ([])
sanity check failed for: set() : no package is selected to be upgraded or installed
`;
const nothing = 'No packages found that can be upgraded unattended and no pending auto-removals';

/**
 * Recorded on Debian 13, where `shop` 1.2 is in an origin that is not allowed. Origins are
 * shortened.
 */
const debian13 = `Checking: lib=1:1.1~a+b ([<Origin label:'Debian-Security'>])
Checking: multi:i386=1.1 ([<Origin label:'Debian-Security'>])
Checking: plugin=1.1 ([<Origin label:'Debian-Security'>])
sanity check failed for: {'plugin=1.1', 'shop=1.2', 'lib=1:1.1~a+b', 'multi:i386=1.1', 'extra=3'} : pkg shop is not in an allowed origin
falling back to adjusting plugin's dependencies
Checking: shop=1.1 ([<Origin label:'Debian-Security'>])
Checking: stuck=1.1 ([<Origin label:'Debian-Security'>])
falling back to adjusting stuck's dependencies
sanity check failed for: set() : no package is selected to be upgraded or installed
pkgs that look like they should be upgraded: lib
multi:i386
plugin
shop
Option --dry-run given, *not* performing real actions
Packages that will be upgraded: lib multi:i386 plugin shop
Writing dpkg log to /var/log/unattended-upgrades/unattended-upgrades-dpkg.log
APT::Architecture=amd64

extra - - none < 3 all none /var/cache/apt/archives/extra_3_all.deb
lib 1.0 all none < 1:1.1~a+b all none /var/cache/apt/archives/lib_1%3a1.1~a+b_all.deb
multi 1.0 i386 none < 1.1 i386 none /var/cache/apt/archives/multi_1.1_i386.deb
shop 1.0 all none < 1.1 all none /var/cache/apt/archives/shop_1.1_all.deb
plugin 1.0 all none < 1.1 all none /var/cache/apt/archives/plugin_1.1_all.deb
extra - - none < 3 all none **CONFIGURE**
shop 1.0 all none < 1.1 all none **CONFIGURE**
/usr/bin/dpkg --status-fd 7 --no-triggers --unpack --auto-deconfigure --recursive /tmp/apt-dpkg-install-Oddq3n
All upgrades installed`;

/** Fakes `unattended-upgrade`. It prints the output for the blacklist that it is given. */
function answer(root: FakeRoot, outputs: Record<string, string>, code = 0): void {
  const cases = Object.entries(outputs).map(([blacklist, output], index) => {
    root.write(`output-${index}`, `${output}\n`);
    return `*'Package-Blacklist { ${blacklist} };'*) cat ${root.path}/output-${index};;`;
  });
  root.program(
    'unattended-upgrade',
    `[ $1 = --dry-run ] || { cat "\${APT_CONFIG:-/dev/null}" >${root.path}/settings; exit; }
    case $(cat "$APT_CONFIG") in ${cases.join(' ')} esac; exit ${code}`,
  );
}

const dryRuns: Record<string, [output: string, code: number, expected: RegExp]> = {
  'lists packages': [
    upgrading('curl 1 1:2~b', 'libc6 1 2', 'libc6 1 2 i386'),
    0,
    /^{"packages":\["curl=1:2~b","libc6=2","libc6:i386=2"\]}$/,
  ],
  'finds nothing': [nothing, 0, /^{"packages":\[\]}$/],
  'cannot install an update on Debian 12': [
    `Checking: aa ([])\n${rejecting('bb')}${upgrading('aa 1 2')}`,
    0,
    /"heldBack":"[^"]*holding back bb; .*"packages":\["aa=2"\]/,
  ],
  'chooses between two origins on Debian 13': [
    debian13,
    0,
    /holding back stuck; .*"packages":\["lib=1:1.1~a\+b","multi:i386=1.1","shop=1.1","plugin=1.1"\]/,
  ],
  'ends before it reports the versions': [
    'Packages that will be upgraded: curl\nInstalling the upgrades failed!',
    1,
    /"packages":\[\],"fault":".*no version for curl.*upgrades failed/,
  ],
  'skips this day': ['Skipping update check: today is not a patch day', 0, /Update-Days.*--window/],
  'cannot download': [
    'The URI http://a/b.deb failed to download, aborting',
    1,
    /"fault":".*failed to download/,
  ],
  'says nothing': ['', 0, /"fault":"unattended-upgrade --dry-run/],
};

for (const [what, [output, code, expected]] of Object.entries(dryRuns)) {
  test(`a dry run of unattended-upgrade that ${what}`, async (t) => {
    const root = new FakeRoot(t);
    answer(root, { '': output }, code);
    assert.match(JSON.stringify(await apt(root.env, root.path).list([], t.signal)), expected);
  });
}

test('a conffile prompt holds back only its own package', async (t) => {
  const root = new FakeRoot(t);
  // Recorded on Debian 12.
  const crash = `Package nginx has conffile prompt and needs to be upgraded manually
Packages that will be upgraded: curl nginx
Exception: 'NoneType' object has no attribute 'version'`;
  answer(root, { '': crash, '"nginx$";': upgrading('curl 1 2') });
  const system = apt(root.env, root.path);
  assert.deepEqual(await system.list([], t.signal), {
    heldBack: 'unattended-upgrade is holding back nginx; upgrade manually',
    packages: ['curl=2'],
  });
  await system.installation(['curl=2'], []);
  assert.match(root.read('apt.conf'), /{ "nginx\$"; }/);
});

const blocks: Record<string, [outputs: Record<string, string>, expected: RegExp]> = {
  'is skipped along with the updates that depend on it': [
    {
      '': upgrading('app 1 2', 'lib 1 2'),
      '"lib$";': rejecting('app') + rejecting('lib') + nothing,
    },
    /lib=2 is blocked.*holding back app","skipped":\["lib=2"\],"packages":\[\]/,
  ],
  'does not hide an update that needs an operator': [
    { '': rejecting('app') + upgrading('lib 1 2'), '"lib$";': rejecting('app') + nothing },
    /lib=2 is blocked.*holding back app","packages":\[\]/,
  ],
  'is skipped as a new dependency, as is a blocked alternative': [
    {
      '': upgrading('app 1 2', 'curl 1 2', 'lib - 2'),
      '"lib$";': upgrading('app 1 2', 'curl 1 2', 'other - 2'),
      '"lib$"; "other$";': rejecting('app') + upgrading('curl 1 2'),
    },
    /"skipped":\["lib=2","other=2"\],"packages":\["curl=2"\]/,
  ],
  'is named in the advice to upgrade manually': [
    { '': rejecting('lib') + nothing },
    /upgrade manually, but not to the blocked lib=2","packages":\[\]/,
  ],
  'stays listed if the blacklist has no effect': [
    { '': upgrading('app 1 2', 'lib - 2'), '"lib$";': upgrading('app 1 2', 'lib - 2') },
    /"packages":\["app=2","lib=2"\]/,
  ],
};

for (const [what, [outputs, expected]] of Object.entries(blocks)) {
  test(`a blocked package ${what}`, async (t) => {
    const root = new FakeRoot(t);
    answer(root, outputs);
    const pending = await apt(root.env, root.path).list(['lib=2', 'other=2'], t.signal);
    assert.match(JSON.stringify(pending), expected);
  });
}

test(
  'a blocked package is left out of the installation, even by a restarted agent, and its successor is not',
  onLinux,
  async (t) => {
    const root = new FakeRoot(t);
    root.write('boot-id', 'boot-1');
    // Earlier work of this machine's own apt must not make the installer wait.
    root.write('proc/uptime', '0.01 0.00\n');
    for (const name of ['apt-get', 'dpkg']) root.program(name, '');
    const start = (...blocked: string[]) => {
      const host = new LinuxHost({
        root: root.path,
        env: root.env,
        bootIdFile: `${root.path}/boot-id`,
        stateDirectory: `${root.path}/state`,
        install: 'apt',
      });
      host.holdBack({ versions: [], packages: ['g++=2', 'curl=1.5', ...blocked] });
      assert.ok(host.installer);
      return host.installer;
    };
    const settingsOf = async (packages: string[], ...blocked: string[]) => {
      const facts = { id: 'a', group: 'web', grant: '7', reason: '', packages };
      await start(...blocked).install(facts, t.signal);
      return root.read('settings');
    };
    answer(root, { '': upgrading('curl 1 2', 'g++ 1 2'), '"g[+][+]$";': upgrading('curl 1 2') });
    assert.match(
      JSON.stringify(await start().pending(t.signal)),
      /"heldBack":"the update to g\+\+=2 is blocked.*\["curl=2"\]/,
    );
    assert.match(await settingsOf(['curl=2']), /{ "g\[\+\]\[\+\]\$"; }/);
    answer(root, { '': upgrading('curl 1 3', 'g++ 1 3') });
    assert.deepEqual((await start().pending(t.signal)).packages, ['curl=3', 'g++=3']);
    assert.equal(await settingsOf(['curl=3', 'g++=3']), '');
    const blockedLater = ['curl=3', '"; x=1'];
    assert.match(await settingsOf(blockedLater, ...blockedLater), /{ "curl\$"; }/);
  },
);

test('an installation succeeds only if dpkg has the listed versions afterward', async (t) => {
  const root = new FakeRoot(t);
  root.program('dpkg', '');
  const end = { code: 0, outputTail: 'done', startedAt: 0 };
  const resultOf = (missing: string[] | undefined) =>
    apt(root.env, root.path).resultOf(end, { missing, blockedPackages: ['bad=2'] }, t.signal);
  assert.deepEqual(await resultOf([]), { isDone: true });
  assert.deepEqual(await resultOf(['bad=2']), { isDone: true });
  assert.match(JSON.stringify(await resultOf(['lib=2'])), /false.*did not install lib=2/);
  assert.equal((await resultOf(undefined)).isDone, false);
});
