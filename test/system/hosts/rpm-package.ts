/** Small RPM packages that play the updates of a scenario. */
import { write } from '../../support/processes/installed-package.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import type { Package } from './deb-package.ts';
import { quoted, shell } from './shell.ts';

export interface RpmPackage extends Package {
  /** Further lines for the header of the spec file. */
  readonly tags?: string;
  /** Further sections, such as `%posttrans`. */
  readonly scripts?: string;
  /** A shell script that adds files below the current directory. */
  readonly prepare?: string;
  readonly architecture?: string;
}

/** rpm knows nothing about Debian's shell, which package scripts require. */
export const basePackage: RpmPackage = { name: 'base', version: '1-1', tags: 'Provides: /bin/sh' };

/** @param one has a version of the form `[EPOCH:]VERSION-RELEASE`. */
export async function buildRpm(one: RpmPackage, file: string): Promise<void> {
  const { name, depends, postinst, tags = '', scripts = '', architecture = 'noarch' } = one;
  const [, epoch, version, release] = /^(?:(\d+):)?(.*)-(.*)$/.exec(one.version) ?? [];
  const work = temporaryDirectory();
  const spec = `Name: ${name}
${epoch === undefined ? '' : `Epoch: ${epoch}`}
Version: ${version}
Release: ${release}
Summary: an update
License: Apache-2.0
AutoReqProv: no
${depends === undefined ? '' : `Requires: ${depends.replace(/[()]/g, '')}`}
${tags}
%description
%install
cp -a ${work}/files/. %{buildroot}
${postinst === undefined ? '' : `%post\n${postinst}`}
${scripts}
%files -f ${work}/list
`;
  const files = Object.entries(one.files ?? {}).map(([path, text]) => [`files/${path}`, text]);
  const ownFile = [`files/usr/share/${name}-${one.version}.${architecture}`, ''];
  write(work, { ...Object.fromEntries([...files, ownFile]), 'package.spec': spec });
  await shell(
    work,
    `(cd files; ${one.prepare ?? ':'}; chmod -R 755 .; find . ! -type d | cut -c2-) >list
    rpmbuild -bb --quiet --target ${architecture} --define "_topdir $PWD" \\
      --define '__os_install_post %nil' --define '_build_id_links none' package.spec
    mv RPMS/*/*.rpm ${quoted(file)}`,
  );
}
