// Node 25 and later need libatomic, which minimal systems and Fedora's images lack.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { appendFile, copyFile, mkdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { requireTool, runTool } from './build-package.js';
import { licenseSeparator } from './licenses.js';

export const patchelf = ['patchelf', 'patchelf'];

/** Where Debian, Fedora and their relatives keep the copyright notice and the license texts. */
const licenseFiles = [
  '/usr/share/doc/libatomic1/copyright',
  '/usr/share/common-licenses/GPL-3',
  '/usr/share/licenses/libgcc/COPYING.RUNTIME',
  '/usr/share/licenses/libgcc/COPYING3',
];

/** Returns the path of the libatomic that this executable loads; undefined if it needs none. */
export function libatomicOf(executable) {
  const { stdout } = spawnSync('ldd', [executable], { encoding: 'utf8' });
  return /libatomic\.so\.1 => (\S+)/.exec(stdout ?? '')?.[1];
}

/**
 * Copies this system's libatomic to `../lib/lockstep`, makes the executable look for it there, and
 * adds its notice to the file `licenses`.
 */
export async function bundleLibatomic(executable, licenses) {
  const library = libatomicOf(executable);
  if (library === undefined) return;
  requireTool(...patchelf);
  const folder = '../lib/lockstep';
  await mkdir(join(dirname(executable), folder), { recursive: true });
  await copyFile(library, join(dirname(executable), folder, 'libatomic.so.1'));
  runTool('patchelf', ['--set-rpath', `$ORIGIN/${folder}`, executable]);
  // patchelf rearranges the file, so make sure that Node still finds the embedded program.
  execFileSync(executable, ['help']);
  await appendFile(licenses, `${licenseSeparator}${await notice()}`);
}

async function notice() {
  const [, system = 'Linux'] =
    /^PRETTY_NAME="?([^"\n]+)/m.exec(await readFile('/etc/os-release', 'utf8')) ?? [];
  const texts = await Promise.all(
    licenseFiles.filter(existsSync).map((file) => readFile(file, 'utf8')),
  );
  const summary = `libatomic

An unmodified copy from ${system}, whose source package of GCC has its source code.
Copyright Free Software Foundation, Inc. Licensed under the GNU GPL, version 3 or later, with the
GCC Runtime Library Exception: https://www.gnu.org/licenses/gcc-exception-3.1.html
`;
  return [summary, ...texts].join('\n');
}
