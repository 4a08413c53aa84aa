/**
 * The Debian system that containers and virtual machines have in common. It takes minutes to build,
 * so it is cached.
 */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type CacheEntry, cached } from '../../released/cache.ts';
import { write } from '../../support/processes/installed-package.ts';
import { atExit } from '../../support/processes/processes.ts';
import { shell, shellInRoot } from './shell.ts';

/**
 * What a guest reports on its console before and after the update. In a virtual machine, this is
 * `uname -r`.
 */
export interface Versions {
  readonly old: string;
  readonly new: string;
}

/** A system without Lockstep, whose local repository offers one update that requires a reboot. */
export interface Debian {
  /** The directory with the root file system. */
  readonly root: string;
  readonly codename: string;
  readonly versions: Versions;
}

/** The path of that update in a guest. */
export const updatePackage = '/srv/updates/update.deb';
/** Includes a kernel's metapackage, which apt would otherwise list as a pending security update. */
export const wholeUpdate = '/srv/updates/*.deb';

const basePackages = [
  ...['systemd', 'systemd-sysv', 'dbus', 'libpam-systemd', 'unattended-upgrades'],
  ...['needrestart', 'openssh-server', 'busybox-static', 'iproute2', 'socat', 'libatomic1'],
];

/**
 * Returns the path of a cached root file system. `make` must create it as `root` in its directory.
 */
export async function cachedRoot({ name, inputs, make }: CacheEntry): Promise<string> {
  const folder = await cached({
    name,
    inputs: [...inputs, readFileSync(import.meta.filename, 'utf8')],
    async make(work) {
      console.log(`building ${name} for the cache, which can take a few minutes`);
      atExit(() => rmSync(work, { recursive: true, force: true, maxRetries: 5 }));
      await make(work);
      await shell(work, 'find . -mindepth 1 -maxdepth 1 ! -name root -exec rm -r {} +');
    },
  });
  return join(folder, 'root');
}

/** Installs Debian into `work/root`, from this machine's Debian mirror if it has one. */
export async function bootstrap(
  work: string,
  codename: string,
  morePackages: readonly string[] = [],
): Promise<void> {
  const packages = [...basePackages, ...morePackages].join(',');
  await shell(
    work,
    `mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' \\
      'Origin: Debian' 'Label: Debian' | sed -n 1p)
    debootstrap --variant=minbase --include=${packages} ${codename} root $mirror
    cd root
    rm -f var/lib/apt/lists/*_* var/cache/apt/archives/*.deb etc/hostname etc/resolv.conf
    mkdir srv/updates`,
  );
}

/** Makes `/srv/updates` the only package source of the system. */
export async function offerUpdates(root: string, codename: string): Promise<void> {
  write(root, { 'etc/apt/sources.list': 'deb [trusted=yes] file:/srv/updates ./\n' });
  await indexAsSecurityUpdates(join(root, 'srv/updates'), codename);
  await shellInRoot(root, 'apt-get update');
}

/**
 * Labels a directory of packages like Debian's security updates, which `unattended-upgrade`
 * installs by default.
 */
export async function indexAsSecurityUpdates(directory: string, codename: string): Promise<void> {
  await shell(
    directory,
    `rm -f Release; apt-ftparchive packages . >Packages
    field=APT::FTPArchive::Release
    apt-ftparchive -o $field::Origin=Debian -o $field::Label=Debian-Security \\
      -o $field::Codename=${codename}-security release . >next
    mv next Release`,
  );
}
