/** Debian with its own builds of dnf and rpm, set up to pass for a member of the RHEL family. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { write } from '../../../support/processes/installed-package.ts';
import { bootstrap, cachedRoot, type Debian } from '../debian.ts';
import { shellInRoot } from '../shell.ts';

/** Only Debian's development release has dnf 5. */
export const dnf5Codename = 'sid';

export async function debianWithDnf(codename: string): Promise<Debian> {
  const root = await cachedRoot({
    name: `dnf-${codename}`,
    inputs: [process.arch, readFileSync(import.meta.filename, 'utf8')],
    make: (work) => build(work, codename),
  });
  return { root, codename, versions: { old: '1', new: '1' } };
}

async function build(work: string, codename: string): Promise<void> {
  const root = join(work, 'root');
  const dnf = codename === dnf5Codename ? ['dnf5'] : ['dnf', 'dnf-plugins-core'];
  await bootstrap(work, codename, [...dnf, 'rpm', 'createrepo-c']);
  write(root, {
    'etc/rpm/macros': '%_dbpath /var/lib/rpm\n',
    'etc/dnf/vars/releasever': '9\n',
    // As on RHEL, where dnf fails instead of skipping an update that it cannot install.
    'etc/dnf/dnf.conf': '[main]\nbest=True\nskip_if_unavailable=True\n',
    'usr/share/platform/version': '1',
  });
  // Debian enables the "local" plugin, which RHEL doesn't install.
  await shellInRoot(
    root,
    `dpkg --purge needrestart unattended-upgrades
    [ -e /usr/bin/dnf ] || ln -s dnf5 /usr/bin/dnf
    sed -i -E 's/^enabled *=.*/enabled = 0/' /etc/dnf/*plugins/local.conf
    mkdir -p /etc/yum.repos.d
    echo 'ID_LIKE="rhel fedora"' >>/etc/os-release
    rpm --initdb
    systemctl mask console-getty dnf-makecache.timer dnf5-makecache.timer`,
  );
}
