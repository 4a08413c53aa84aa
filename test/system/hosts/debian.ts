/**
 * The slow part of the image, which is cached: a Debian system with an old kernel, and with a local repository that
 * offers the newest kernel. It has no Lockstep and none of the guests' settings.
 */
import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { cached } from '../../released/cache.ts';
import { write } from '../../support/installed-package.ts';
import { atExit } from '../../support/processes.ts';
import { shell, shellInRoot } from './shell.ts';

/** Versions as `uname -r` prints them. */
export interface Kernels {
  readonly old: string;
  readonly new: string;
}

export interface Debian {
  /** The folder with the root file system. */
  readonly root: string;
  readonly kernels: Kernels;
}

/** The package of the new kernel in a guest. */
export const newKernelPackage = '/srv/updates/kernel.deb';

export const metapackage = 'linux-image-cloud-amd64';
const packages = [
  ...['systemd', 'systemd-sysv', 'dbus', 'libpam-systemd', 'unattended-upgrades'],
  ...['udev', 'needrestart', 'openssh-server', 'nftables'],
  ...['initramfs-tools', 'grub-pc', 'busybox-static', 'iproute2', 'socat'],
];

/** Returns the Debian release of this machine from the cache, and builds it first if necessary. */
export async function cachedDebian(): Promise<Debian> {
  const release = await shell('/', '. /etc/os-release; echo "$VERSION_CODENAME"');
  const kernels = await findKernels();
  const folder = await cached({
    name: `debian-${release}`,
    inputs: [kernels.old, kernels.new, readFileSync(import.meta.filename, 'utf8')],
    make: (work) => build(work, release, kernels),
  });
  return { root: join(folder, 'root'), kernels };
}

async function build(work: string, release: string, kernels: Kernels): Promise<void> {
  console.log(`building Debian ${release} for the cache, which takes some minutes`);
  atExit(() => rmSync(work, { recursive: true, force: true, maxRetries: 5 }));
  await bootstrap(work, release);
  for (const version of [kernels.old, kernels.new]) await prepareKernel(work, version);
  await installOldKernel(work, kernels);
  await offerNewKernel(work, release, kernels);
  await shell(work, 'find . -mindepth 1 -maxdepth 1 ! -name root -exec rm -r {} +');
}

/** Returns the kernel that apt would install, and the kernel before it. */
async function findKernels(): Promise<Kernels> {
  const dependencies = await shell('/', `apt-cache depends ${metapackage}`);
  const [, newest] = /Depends: linux-image-(\S+)/.exec(dependencies) ?? [];
  assert.ok(newest !== undefined, `apt does not know ${metapackage}; run apt-get update`);
  const names = await shell('/', 'apt-cache pkgnames linux-image- | sort -V');
  const versions: string[] = names.match(/(?<=^linux-image-)\d+\.\d+\.\S+-cloud-amd64$/gm) ?? [];
  const old = versions[versions.indexOf(newest) - 1];
  assert.ok(old !== undefined, `apt offers no kernel before ${newest}`);
  return { old, new: newest };
}

async function bootstrap(work: string, release: string): Promise<void> {
  await shell(
    work,
    `mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' \\
      'Origin: Debian' 'Codename: ${release}' | sed -n 1p)
    debootstrap --variant=minbase --include=${packages.join(',')} ${release} root "\${mirror:?}"
    cd root
    rm -f var/lib/apt/lists/*_* var/cache/apt/archives/*.deb etc/hostname etc/resolv.conf`,
  );
}

/**
 * Downloads a kernel as `VERSION.deb`, and does the work that takes minutes in an emulated guest: it decompresses the
 * package, and builds a small initramfs.
 */
async function prepareKernel(work: string, version: string): Promise<void> {
  const init = `#!/bin/busybox sh
for module in /modules/*; do /bin/busybox insmod "$module"; done
/bin/busybox mount -t devtmpfs dev /dev
/bin/busybox mount -t ext4 /dev/vda1 /root
exec /bin/busybox switch_root /root /sbin/init
`;
  write(work, { [`initramfs-${version}/init`]: init });
  await shell(
    work,
    `apt-get download -qq linux-image-${version}
    dpkg-deb --raw-extract linux-image-${version}_*.deb ${version}
    dpkg-deb -Znone --build ${version} ${version}.deb
    [ -e ${version}/lib ] || ln -s usr/lib ${version}/lib
    depmod --basedir ${version} ${version}
    mkdir -p root/usr/local/share/initramfs initramfs-${version}/{bin,dev,modules,root}
    cd initramfs-${version}
    chmod +x init
    cp ../root/bin/busybox bin
    number=10
    modprobe --dirname ../${version} --set-version ${version} --show-depends --all \\
      virtio_pci virtio_blk virtio_net ext4 | awk '$1 == "insmod" && !seen[$2]++ { print $2 }' |
      while read -r module; do cp "$module" "modules/$((number++))-\${module##*/}"; done
    find . | bin/busybox cpio -o -H newc >../root/usr/local/share/initramfs/${version}`,
  );
}

async function installOldKernel(work: string, { old }: Kernels): Promise<void> {
  // An upgrade finds the new kernel through the metapackage, but Debian keeps few of its old versions.
  const control = `Package: ${metapackage}
Version: 0
Architecture: amd64
Maintainer: Lockstep maintainers
Depends: linux-image-${old}
Description: the old kernel
`;
  write(work, {
    'metapackage/DEBIAN/control': control,
    'root/etc/kernel/postinst.d/initramfs-tools':
      '#!/bin/sh\ncp "/usr/local/share/initramfs/$1" "/boot/initrd.img-$1"\n',
  });
  await shell(work, `dpkg-deb --build metapackage root/tmp; mv ${old}.deb root/tmp`);
  await shellInRoot(join(work, 'root'), 'dpkg -i /tmp/*.deb; rm -f /tmp/*.deb /run/reboot-*');
}

/** Names the repository like Debian's security updates, which `unattended-upgrade` installs by default. */
async function offerNewKernel(work: string, release: string, kernels: Kernels): Promise<void> {
  write(work, { 'root/etc/apt/sources.list': 'deb [trusted=yes] file:/srv/updates ./\n' });
  await shell(
    work,
    `mkdir root/srv/updates
    mv ${kernels.new}.deb root${newKernelPackage}
    cd root/srv/updates
    apt-get download -qq ${metapackage}
    apt-ftparchive packages . >Packages
    field=APT::FTPArchive::Release
    apt-ftparchive -o $field::Origin=Debian -o $field::Label=Debian-Security \\
      -o $field::Codename=${release}-security release . >../Release
    mv ../Release .`,
  );
  await shellInRoot(join(work, 'root'), 'apt-get update');
}
