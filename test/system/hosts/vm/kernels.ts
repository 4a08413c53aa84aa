/** A cached Debian with an old kernel, whose update is the newest kernel. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { write } from '../../../support/processes/installed-package.ts';
import {
  bootstrap,
  cachedRoot,
  type Debian,
  offerUpdates,
  updatePackage,
  type Versions,
} from '../debian.ts';
import { shell, shellInRoot } from '../shell.ts';

export const metapackage = 'linux-image-cloud-amd64';
const packages = ['udev', 'nftables', 'initramfs-tools', 'grub-pc'];

/** The guests run this machine's Debian release, because its apt supplies the kernels. */
export async function debianWithKernels(): Promise<Debian> {
  const codename = await shell('/', '. /etc/os-release; echo "$VERSION_CODENAME"');
  const kernels = await findKernels();
  const root = await cachedRoot({
    name: `vm-${codename}`,
    inputs: [kernels.old, kernels.new, readFileSync(import.meta.filename, 'utf8')],
    make: (work) => build(work, codename, kernels),
  });
  return { root, codename, versions: kernels };
}

async function build(work: string, codename: string, kernels: Versions): Promise<void> {
  await bootstrap(work, codename, packages);
  for (const version of [kernels.old, kernels.new]) await prepareKernel(work, version);
  await installOldKernel(work, kernels);
  await shell(
    work,
    `mv ${kernels.new}.deb root${updatePackage}
    cd root/srv/updates
    apt-get download -qq ${metapackage}`,
  );
  await offerUpdates(join(work, 'root'), codename);
}

/** Returns the kernel that apt would install, and the kernel before it. */
async function findKernels(): Promise<Versions> {
  const dependencies = await shell('/', `apt-cache depends ${metapackage}`);
  const [, newest] = /Depends: linux-image-(\S+)/.exec(dependencies) ?? [];
  assert.ok(newest !== undefined, `apt does not know ${metapackage}; run apt-get update`);
  const names = await shell('/', 'apt-cache pkgnames linux-image- | sort -V');
  const versions: string[] = names.match(/(?<=^linux-image-)\d+\.\d+\.\S+-cloud-amd64$/gm) ?? [];
  const old = versions[versions.indexOf(newest) - 1];
  assert.ok(old !== undefined, `apt offers no kernel before ${newest}`);
  return { old, new: newest };
}

/**
 * Downloads a kernel as `VERSION.deb`, and does the work that takes minutes in an emulated guest:
 * it decompresses the package, and builds a small initramfs.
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

async function installOldKernel(work: string, { old }: Versions): Promise<void> {
  // An upgrade finds the new kernel through the metapackage, but Debian keeps few of its old
  // versions.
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
