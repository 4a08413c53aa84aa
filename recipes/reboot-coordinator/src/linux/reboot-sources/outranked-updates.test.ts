/** Which of apt's settings hide a security update, according to the real apt. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withLinuxPrograms } from '../../../../../test/support/processes/programs.ts';
import { FakeRoot } from '../../../test/support/fake-root.ts';
import { securityUpdatesSource } from './security-updates.ts';

const entry = (name, version) => `Package: ${name}\nVersion: ${version}\nArchitecture: all\n`;

/** The host has version 1 of `shop`, and version 3 of `proxy` from its vendor. */
const archives = {
  bookworm: ['stable', { shop: 1, proxy: 1 }],
  'bookworm-security': ['stable-security', { shop: 2, proxy: 2 }],
  'bookworm-backports': ['stable-backports', { shop: 5 }, 'NotAutomatic: yes\n'],
  'trixie-security': ['testing-security', { shop: 7, proxy: 7 }],
  vendor: ['vendor', { proxy: 3 }],
};

function ask(t, { config = '', pins = [], shop = 1, fixes = {}, suites = [] }) {
  const root = new FakeRoot(t);
  const used = ['bookworm', 'bookworm-security', 'bookworm-backports', 'vendor', ...suites];
  for (const codename of used) {
    const [suite, packages, more = ''] = archives[codename];
    const list = `var/lib/apt/lists/mirror.invalid_dists_${codename}`;
    root.write(
      `${list}_Release`,
      `Origin: ${codename === 'vendor' ? 'Vendor' : 'Debian'}\nSuite: ${suite}\nCodename: ${codename}\n${more}`,
    );
    const entries = Object.entries({ ...packages, ...(suite === 'stable-security' && fixes) }).map(
      (one) => `${entry(...one)}Filename: f\nSize: 1\n`,
    );
    root.write(`${list}_main_binary-all_Packages`, entries.join('\n'));
  }
  const lines = used.map((one) => `deb [trusted=yes] http://mirror.invalid ${one} main\n`);
  root.write('etc/apt/sources.list', lines.join(''));
  const installed = [entry('shop', shop), entry('proxy', 3)];
  root.write(
    'var/lib/dpkg/status',
    installed.map((one) => `${one}Status: install ok installed\n`).join('\n'),
  );
  const stanzas = pins.map(
    ([name, pin, to]) => `Package: ${name}\nPin: ${pin}\nPin-Priority: ${to}\n`,
  );
  root.write('etc/apt/preferences.d/pins', stanzas.join('\n'));
  root.write('etc/os-release', 'VERSION_CODENAME=bookworm\n');
  const status = `Dir::State::status "${root.path}/var/lib/dpkg/status";`;
  root.write('apt.conf', `Dir "${root.path}"; ${status} ${config}`);
  const env = { ...root.env, APT_CONFIG: `${root.path}/apt.conf` };
  return securityUpdatesSource().ask({ root: root.path, env, signal: t.signal, timeoutMs: 60_000 });
}

const defaultRelease = 'APT::Default-Release "stable";';
const outranked = { outranked: ['shop'] };
const uninstalled = { uninstalled: ['shop=1'] };

const hosts = {
  'no settings': [{}, uninstalled],
  'a default release': [{ config: defaultRelease }, outranked],
  'a release pinned to 900': [{ pins: [['*', 'release a=stable', 900]] }, outranked],
  'a release pinned to 1001': [{ pins: [['*', 'release n=bookworm', 1001]] }, outranked],
  'the security archive pinned low': [
    { pins: [['*', 'release a=stable-security', -1]] },
    outranked,
  ],
  'a default release, and the fix': [{ config: defaultRelease, shop: 2 }, {}],
  'a default release that includes the security archive': [
    { config: 'APT::Default-Release "/^bookworm(|-security)$/";' },
    uninstalled,
  ],
  'a pinned package': [{ pins: [['shop', 'version 1', 1001]] }, {}],
  'a pinned package and a default release': [
    { config: defaultRelease, pins: [['sho*', 'version 1', 995]] },
    {},
  ],
  "a vendor's repository pinned high": [{ pins: [['*', 'release a=vendor', 900]], shop: 2 }, {}],
  "a vendor's version that sorts below the distribution's": [
    { pins: [['*', 'release o=Vendor', 900]], shop: 2, fixes: { proxy: '1:2' } },
    {},
  ],
  "a default release, and the next release's security archive": [
    {
      config: defaultRelease,
      suites: ['trixie-security'],
      pins: [['*', 'release n=trixie-security', 50]],
      shop: 2,
    },
    {},
  ],
  "the next release's security archive pinned low": [
    { suites: ['trixie-security'], pins: [['*', 'release n=trixie-security', 50]], shop: 2 },
    {},
  ],
};

for (const [what, [settings, expected]] of Object.entries(hosts)) {
  const [finding = 'no'] = Object.keys(expected);
  test(`with ${what}, apt has ${finding} updates`, withLinuxPrograms('apt-get'), async (t) => {
    assert.deepEqual(await ask(t, settings), { needed: 'no', uninstalled: undefined, ...expected });
  });
}
