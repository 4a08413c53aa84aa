/** Small Debian packages that play the updates of a scenario. */
import { write } from '../../support/processes/installed-package.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { quoted, shell } from './shell.ts';

export interface Package {
  readonly name: string;
  readonly version: string;
  /** The source package, if it has another name. Only for Debian packages. */
  readonly source?: string;
  readonly depends?: string;
  readonly postinst?: string;
  readonly files?: Readonly<Record<string, string>>;
}

/** @param output a file, or a directory in which the package is named `NAME_VERSION_all.deb`. */
export async function buildDeb(
  { name, version, source = name, depends = '', postinst = '', files = {} }: Package,
  output: string,
): Promise<void> {
  const work = temporaryDirectory();
  const control = `Package: ${name}
Version: ${version}
Source: ${source}
Architecture: all
Depends: ${depends}
Maintainer: Lockstep maintainers
Description: an update
`;
  write(work, {
    ...files,
    'DEBIAN/control': control,
    'DEBIAN/postinst': `#!/bin/sh -e\n${postinst}\n`,
  });
  await shell(work, `chmod -R 755 .; dpkg-deb -Zgzip --build . ${quoted(output)}`);
}
