import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeRoot } from '../../../test/support/fake-root.ts';
import { LinuxHost } from '../host/linux-host.ts';
import { apt } from './apt.ts';

const policy = 'for name; do printf "$name:\\n  Installed: 1\\n  Candidate: 1:2~b\\n"; done';

const onLinux = { skip: process.platform !== 'linux' && 'the agent needs Linux' };

const dryRuns: Record<string, [output: string, code: number, expected: RegExp]> = {
  'lists packages': [
    'Packages that will be upgraded: curl libc6:i386',
    0,
    /^{"packages":\["curl=1:2~b","libc6:i386=1:2~b"\]}$/,
  ],
  'finds nothing': [
    'No packages found that can be upgraded unattended and no pending auto-removals',
    0,
    /^{"packages":\[\]}$/,
  ],
  'keeps a package back': [
    'Package nginx has conffile prompt and needs to be upgraded manually\nPackages that will be upgraded: curl',
    1,
    /"heldBack":"[^"]*holding back nginx; .*"packages":\["curl=1:2~b"\]/,
  ],
  'cannot install an update, and takes another from an allowed origin': [
    [
      'Checking: aa ([])',
      'adjusting candidate version: aa=2',
      'Checking: bb ([])',
      'sanity check failed for: set() : there are broken packages in the cache',
      'pkgs that look like they should be upgraded: aa',
      'Packages that will be upgraded: aa',
    ].join('\n'),
    0,
    /"heldBack":"[^"]*holding back bb; .*"packages":\["aa=2"\]/,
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
    root.program('unattended-upgrade', `echo '${output}' >&2; exit ${code}`);
    root.program('apt-cache', `shift; ${policy}`);
    assert.match(JSON.stringify(await apt(root.env, root.path).list([], t.signal)), expected);
  });
}

test(
  'a stopped package is left out of the list and the installation, and its successor is not',
  onLinux,
  async (t) => {
    const root = new FakeRoot(t);
    const offer = (version: string) =>
      root.program(
        'apt-cache',
        `while [ $1 != policy ]; do shift; done; shift; ${policy.replace('1:2~b', version)}`,
      );
    root.write('boot-id', 'boot-1');
    // Earlier work of this machine's own apt must not make the installer wait.
    root.write('proc/uptime', '0.01 0.00\n');
    for (const name of ['apt-get', 'dpkg']) root.program(name, '');
    root.program(
      'unattended-upgrade',
      `names='curl g++'
    if grep -qsF 'Package-Blacklist { "g[+][+]$"; };' "$APT_CONFIG"; then names=curl; fi
    echo "Packages that will be upgraded: $names"
    [ $1 = --dry-run ] || echo $names >${root.path}/installed`,
    );
    const host = new LinuxHost({
      root: root.path,
      env: root.env,
      bootIdFile: `${root.path}/boot-id`,
      stateDirectory: `${root.path}/state`,
      install: 'apt',
    });
    const pending = async () => JSON.stringify(await host.installer?.pending(t.signal));
    offer('2');
    assert.equal(await pending(), '{"packages":["curl=2","g++=2"]}');
    host.holdBack({ versions: [], packages: ['g++=2', 'curl=1.5', '-o=x'] });
    assert.match(await pending(), /"heldBack":"the update to g\+\+=2 is blocked.*\["curl=2"\]/);
    const facts = { id: 'a', group: 'web', grant: '7', reason: '', packages: ['curl=2'] };
    await host.installer?.install(facts, t.signal);
    assert.equal(root.read('installed'), 'curl\n');
    offer('3');
    assert.equal(await pending(), '{"packages":["curl=3","g++=3"]}');
  },
);
