/** Tests `--install` against Debian's real apt, unattended-upgrades, dnf 4 and dnf 5. */
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { debianWithDnf, dnf5Codename } from '../hosts/container/dnf-image.ts';
import { codenames, debianForContainers } from '../hosts/container/image.ts';
import { whyNoContainers } from '../hosts/container/requirements.ts';
import { buildDeb, type Package } from '../hosts/deb-package.ts';
import { basePackage, buildRpm, type RpmPackage } from '../hosts/rpm-package.ts';
import { quoted, shell } from '../hosts/shell.ts';
import { aptCases } from './package-systems/apt-cases.ts';
import { contractCases } from './package-systems/contract-cases.ts';
import { dnfCases } from './package-systems/dnf-cases.ts';

/** The first time, kills every process from the installation's wrapper down to this script. */
const cutPower = `if [ -e /etc/cut ]; then touch /etc/configured; exit; fi
touch /etc/cut
wrapper=$(cat /var/lib/agent/installation/pid) all=$$ pid=$$
while [ $pid != $wrapper ]; do pid=$(sed -n 's/^PPid:\\s*//p' /proc/$pid/status); all="$pid $all"; done
kill -9 $all`;

const commonPackages: readonly Package[] = [
  ...['1.0-1', '1.1-1', '1.2-1', '1.5-1'].flatMap((version) => [
    { name: 'shop', version },
    { name: 'lib', version },
  ]),
  { name: 'shop', version: '1:2.0~rc1+b1-1', depends: 'lib (>= 1.1)' },
  { name: 'shop', version: '5.0-1', postinst: cutPower },
  {
    name: 'shop',
    version: '6.0-1',
    postinst: 'touch /run/in-script; while [ -e /run/in-script ]; do sleep 0.1; done',
  },
];

const debs: readonly Package[] = [
  ...commonPackages,
  { name: 'shop', version: '3.0-1', postinst: 'test -e /etc/repaired' },
  ...['4.0-1', '4.0.1-1', '4.1-1'].map((version) => ({
    name: 'shop',
    version,
    files: { 'etc/shop.conf': `${version.slice(0, 3)}\n`, 'DEBIAN/conffiles': '/etc/shop.conf\n' },
  })),
];

const rpms: readonly RpmPackage[] = [
  ...commonPackages,
  basePackage,
  { name: 'shop', version: '7.0-1', scripts: '%pre\nexit 1' },
  { name: 'shop', version: '8.0-1', postinst: 'exit 1' },
  { name: 'kernel', version: '1:6.3-1', scripts: '%posttrans\nexit 1' },
  {
    name: 'kernel',
    version: '1:6.4-1',
    files: {
      'boot/vmlinuz-6.4': '',
      'boot/grub2/grub.cfg': 'blscfg\n',
      'boot/loader/entries/id-6.4.conf': 'linux /vmlinuz-6.4\ninitrd /initramfs-6.4.img\n',
    },
    scripts: '%posttrans\ntest -e /etc/repaired && echo image >/boot/initramfs-6.4.img',
  },
  { name: 'lib', version: '3.0-1', files: { 'usr/share/clash': 'lib' } },
  { name: 'local', version: '1-1', files: { 'usr/share/clash': 'local' } },
  { name: 'old', version: '1-1', scripts: '%preun\nexit 1' },
  { name: 'old', version: '2-1' },
  { name: 'store', version: '1-1', tags: 'Obsoletes: shop < 2' },
  ...['1:6.1-1', '1:6.2-1'].map((version) => ({ name: 'kernel', version })),
  ...['1-1', '2-1'].flatMap((version) =>
    ['x86_64', 'i686'].map((architecture) => ({ name: 'multi', version, architecture })),
  ),
  ...['2023.9.1', '2023.10.1'].map((release) => ({
    name: 'system-release',
    version: `${release}-1`,
    tags: `Provides: system-release(releasever) = ${release}`,
  })),
];

const releases = Object.values(codenames);
const systems = [
  ...releases.map((codename) => ({
    method: 'apt',
    codename,
    cases: aptCases,
    rootOf: debianForContainers,
  })),
  ...[...releases, dnf5Codename].map((codename) => ({
    method: 'dnf',
    codename,
    cases: dnfCases,
    rootOf: debianWithDnf,
  })),
];

describe('package managers', { skip: whyNoContainers(), concurrency: 2 }, () => {
  let files: string;

  before(async () => {
    files = temporaryDirectory();
    for (const one of debs) await buildDeb(one, join(files, `${one.name}=${one.version}`));
    for (const one of rpms) {
      const name = [one.name, one.architecture].filter(Boolean).join('.');
      await buildRpm(one, join(files, `${name}=${one.version}.rpm`));
    }
    await build({
      entryPoints: [fileURLToPath(new URL('package-systems/main.ts', import.meta.url))],
      outfile: join(files, 'main.mjs'),
      bundle: true,
      platform: 'node',
      format: 'esm',
      conditions: ['lockstep-source'],
      banner: {
        js: "const require = (await import('node:module')).createRequire(import.meta.url);",
      },
    });
  });

  for (const { method, codename, cases, rootOf } of systems) {
    for (const title of Object.keys({ ...contractCases, ...cases })) {
      test(`with ${method} on ${codename}, ${title}`, async () => {
        const { root } = await rootOf(codename);
        // The overlay is in memory, and disappears with the script.
        await shell(
          temporaryDirectory(),
          `mount -t tmpfs disk "$PWD"
          cd "$PWD"
          mkdir upper work root
          mount -t overlay -o lowerdir=${quoted(root)},upperdir=upper,workdir=work disk root
          mount -t proc proc root/proc
          mkdir root/srv/test
          touch root/usr/local/bin/node
          mount --bind -o ro ${quoted(files)} root/srv/test
          mount --bind -o ro ${quoted(process.execPath)} root/usr/local/bin/node
          env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin unshare --net \\
            timeout 120 chroot root node /srv/test/main.mjs ${method} ${codename} ${quoted(title)}`,
        );
      });
    }
  }
});
