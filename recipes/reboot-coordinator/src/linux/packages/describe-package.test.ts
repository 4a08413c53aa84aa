/** Which hosts count as having a fix, with the real dpkg and the output of rpm. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withPrograms } from '../../../../../test/support/processes/programs.ts';
import { FakeRoot } from '../../../test/support/fake-root.ts';
import { isAtLeast, parseWanted } from '../../policy/wanted-version.ts';
import { LinuxHost } from '../host/linux-host.ts';
import { parseSource } from '../reboot-sources/builtin-reboot-sources.ts';

/** @param packages each as `NAME[:ARCHITECTURE] VERSION [SOURCE [(VERSION)]][; STATE]`. */
function debian(t, packages, release = '6.1.0-31-amd64') {
  const root = new FakeRoot(t);
  const entries = packages.map((line) => {
    const [, name, architecture = 'amd64', version, source, state = 'installed'] =
      /^([^ :]+)(?::(\w+))? ([^ ;]+)(?: ([^;]+))?(?:; (.*))?$/.exec(line);
    const fields = `Architecture: ${architecture}\nMulti-Arch: same\nVersion: ${version}`;
    return `Package: ${name}\nStatus: install ok ${state}\n${fields}\nSource: ${source ?? name}\n`;
  });
  root.write('var/lib/dpkg/status', entries.join('\n'));
  root.write('proc/sys/kernel/osrelease', `${release}\n`);
  return root;
}

/** @param packages each as `NAME VERSION SOURCE`. */
function rhel(t, packages, release = '5.14.0-427.13.1.el9_4.x86_64') {
  const root = new FakeRoot(t);
  root.write('var/lib/rpm/rpmdb.sqlite');
  root.write('list', packages.map((one) => `${one.replace(' ', ' x86_64 ')}.src.rpm\n`).join(''));
  root.program('rpm', `cat ${root.path}/list`);
  root.write('proc/sys/kernel/osrelease', `${release}\n`);
  return root;
}

function describe(t, root, name, options = {}) {
  const host = new LinuxHost({ root: root.path, env: root.env, ...options });
  return host.describePackage(name, t.signal);
}

async function verdict(t, root, text) {
  const { name, version } = parseWanted(text);
  const { versions, fault } = await describe(t, root, name);
  if (versions.length === 0) return fault === undefined ? 'absent' : 'unknown';
  return versions.every((one) => one.isComplete && isAtLeast(one, version)) ? 'fixed' : 'old';
}

const debianKernels = [
  'linux-image-6.1.0-31-amd64 6.1.128-1 linux-signed-amd64 (6.1.128+1)',
  'linux-image-6.1.0-32-amd64 6.1.129-1 linux-signed-amd64 (6.1.129+1)',
  'linux-libc-dev 6.1.129-1 linux',
];
const rhelKernels = ['13', '16'].flatMap((patch) =>
  ['kernel', 'kernel-core', 'kernel-modules-core'].map(
    (name) => `${name} 5.14.0-427.${patch}.1.el9_4 kernel-5.14.0-427.${patch}.1.el9_4`,
  ),
);

/** Each row has a host, and its verdict for each wanted version. */
const rows = {
  'a source package includes all its binary packages': [
    (t) => debian(t, ['openssl 3.0.16-1', 'libssl3 3.0.15-1 openssl']),
    { 'openssl>=3.0.16-1': 'old', 'openssl>=3.0.15-1': 'fixed', 'libssl3>=3.0.16': 'old' },
  ],
  "a binary package with a version of its own counts with its source's": [
    (t) => debian(t, ['dmsetup 2:1.02.185-2 lvm2 (2.03.16-2)']),
    { 'lvm2>=2.03.16-2': 'fixed', 'lvm2>=2.03.17-1': 'old', 'dmsetup>=1.02.185-2': 'fixed' },
  ],
  'a rebuild counts': [
    (t) => debian(t, ['runc 1.1-1+b1 runc (1.1-1)', 'runc-tools 1.1-1+b1 runc (1.1-1)']),
    { 'runc>=1.1-1+b1': 'fixed', 'runc>=1.1-1+b2': 'old' },
  ],
  'a missing epoch is the installed one': [
    (t) => debian(t, ['openssh-server 1:9.2p1-2 openssh']),
    {
      'openssh>=9.2p1-2+deb12u3': 'old',
      'openssh>=1:9.2p1-2': 'fixed',
      'openssh>=9.2p1': 'fixed',
      'openssh>=2:1.0-1': 'old',
    },
  ],
  'a tilde sorts first': [
    (t) => debian(t, ['libssl3 3.0.16-1~deb12u1']),
    { 'libssl3>=3.0.16-1~deb12u1': 'fixed', 'libssl3 >= 3.0.16-1~deb12u2': 'old' },
  ],
  'every architecture counts': [
    (t) => debian(t, ['libc6 2.36-9', 'libc6:i386 2.36-8']),
    { 'libc6>=2.36-9': 'old' },
  ],
  'an unpacked package has no fix, and a removed one needs none': [
    (t) => debian(t, ['shop 2; unpacked', 'gone 1; config-files']),
    { 'shop>=2': 'old', 'gone>=2': 'absent', 'typo>=1': 'absent' },
  ],
  'the kernel is the running one, whatever else is installed': [
    (t) => debian(t, debianKernels),
    {
      'linux>=6.1.129-1': 'old',
      'kernel>=6.1.129-1': 'old',
      'linux-signed-amd64>=6.1.129-1': 'old',
      'linux>=6.1.128-1': 'fixed',
    },
  ],
  'older kernels may stay installed': [
    (t) => debian(t, debianKernels, '6.1.0-32-amd64'),
    { 'linux>=6.1.129-1': 'fixed' },
  ],
  "a kernel's name is not compared with its package's version": [
    (t) => debian(t, debianKernels),
    { 'linux>=6.1.0-32-amd64': 'old', 'linux>=6.1.0-32': 'old', 'linux>=6.1.0-31': 'fixed' },
  ],
  'a kernel that was replaced under the same name still runs': [
    (t) => {
      const root = debian(t, ['linux-image-6.1.0-10-amd64 6.1.38-2'], '6.1.0-10-amd64');
      root.write('proc/sys/kernel/version', '#1 SMP PREEMPT_DYNAMIC Debian 6.1.37-1 (2023-07-03)');
      return root;
    },
    { 'linux>=6.1.38-2': 'old', 'linux>=6.1.37-1': 'fixed' },
  ],
  "Ubuntu's kernels": [
    (t) => debian(t, ['linux-image-6.8.0-51-generic 6.8.0-51.52 linux-signed'], '6.8.0-51-generic'),
    {
      'linux>=6.8.0-51.52': 'fixed',
      'linux>=6.8.0-52.53': 'old',
      'linux>=6.8.0-52-generic': 'old',
    },
  ],
  "an Ubuntu flavor's source": [
    (t) =>
      debian(
        t,
        [
          'linux-image-5.15.0-1077-aws 5.15.0-1077.84 linux-signed-aws',
          'linux-modules-5.15.0-1076-aws 5.15.0-1076.83 linux-aws',
        ],
        '5.15.0-1077-aws',
      ),
    {
      'linux-aws>=5.15.0-1077.84': 'fixed',
      'linux-aws>=5.15.0-1078.85': 'old',
      'linux-gcp>=5.15.0-1': 'absent',
    },
  ],
  'a kernel from no package proves nothing': [
    (t) => debian(t, debianKernels, '6.1.0-custom'),
    { 'linux>=6.1.1-1': 'unknown' },
  ],
  'a container has no kernel': [
    (t) => {
      const root = debian(t, debianKernels);
      root.write('run/systemd/container');
      return root;
    },
    { 'linux>=6.1.129-1': 'absent' },
  ],
  "rpm's source packages and epochs": [
    (t) =>
      rhel(t, [
        'openssl 1:3.0.7-28.el9 openssl-3.0.7-28.el9',
        'openssl-libs 1:3.0.7-27.el9 openssl-3.0.7-27.el9',
        'perl-Errno 1.30-481.el9 perl-5.32.1-481.el9',
        'perl-libs 4:5.32.1-481.el9 perl-5.32.1-481.el9',
      ]),
    {
      'openssl>=3.0.7-28.el9': 'old',
      'openssl>=1:3.0.7-27.el9': 'fixed',
      'perl>=4:5.32.1-481.el9': 'fixed',
      'perl>=5.32.1-482.el9': 'old',
    },
  ],
  "rpm's running kernel": [
    (t) => rhel(t, rhelKernels),
    {
      'kernel>=5.14.0-427.16.1.el9_4': 'old',
      'kernel>=5.14.0-427.13.1.el9_4': 'fixed',
      'linux>=5.14.0-427.13.1.el9_4.x86_64': 'fixed',
    },
  ],
  "rpm's older kernels may stay installed": [
    (t) => rhel(t, rhelKernels, '5.14.0-427.16.1.el9_4.x86_64'),
    { 'kernel>=5.14.0-427.16.1.el9_4': 'fixed', 'kernel-core>=5.14.0-427.16.1.el9_4': 'fixed' },
  ],
  'a host without a database cannot answer': [(t) => new FakeRoot(t), { 'shop>=1': 'unknown' }],
  'a database that fails is not an empty one': [
    (t) => {
      const root = debian(t, ['other 1']);
      root.write('var/lib/rpm/rpmdb.sqlite');
      root.program('rpm', 'exit 1');
      return root;
    },
    { 'shop>=1': 'unknown' },
  ],
};

for (const [title, [make, expected]] of Object.entries(rows)) {
  test(title, withPrograms('dpkg-query'), async (t) => {
    const [root, found] = [make(t), {}];
    for (const text of Object.keys(expected)) found[text] = await verdict(t, root, text);
    assert.deepEqual(found, expected);
  });
}

test('the answer says whether the host needs a reboot', withPrograms('dpkg-query'), async (t) => {
  const root = debian(t, ['shop 2']);
  const versions = [{ scheme: 'dpkg', name: 'shop', version: '2', isComplete: true }];
  assert.deepEqual(await describe(t, root, 'shop'), { versions });
  root.write('run/reboot-required');
  const rebootReason = '/run/reboot-required';
  assert.deepEqual(await describe(t, root, 'shop'), { versions, rebootReason });
  const { fault } = await describe(t, root, 'shop', { sources: [parseSource('command:exit 9')] });
  assert.match(fault, /^it cannot tell whether it needs a reboot: .*exit code 9/);
});
