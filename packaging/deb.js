// Builds the Debian package from the single executable: `npm run build:deb`.
import { chmod, copyFile, mkdir, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buildPackage, runTool, tools } from './build-package.js';
import { libatomicOf } from './libatomic.js';
import { root } from './libraries.js';
import { writeTree } from './linux-files.js';

const architectures = { x64: 'amd64', arm64: 'arm64' };

await buildPackage(buildDeb, { tool: tools.deb });

async function buildDeb(folder, { executable, output, repository, version, description }) {
  const tree = join(folder, 'tree');
  await writeTree(tree, executable, repository);
  const control = join(tree, 'DEBIAN');
  await mkdir(control);
  // In Debian a version with ~ is older than the same version without it, as a prerelease is.
  const debianVersion = version.replace('-', '~');
  const architecture = architectures[process.arch] ?? process.arch;
  const { size } = await stat(executable);
  const fields = {
    Package: 'lockstep',
    Version: debianVersion,
    Architecture: architecture,
    Maintainer: 'Lockstep maintainers',
    'Installed-Size': Math.ceil(size / 1024),
    // The libraries that Node needs, and useradd.
    Depends: `libc6 (>= 2.28), libstdc++6, ${libatomicOf(executable) ? 'libatomic1, ' : ''}passwd`,
    Section: 'admin',
    Priority: 'optional',
    Homepage: repository,
    Description: description,
  };
  const lines = Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}: ${value}\n`);
  await writeFile(join(control, 'control'), lines.join(''));
  await writeFile(
    join(control, 'conffiles'),
    '/etc/lockstep/member.yaml\n/etc/lockstep/reboot-agent.env\n',
  );
  for (const script of ['postinst', 'prerm', 'postrm']) {
    await copyFile(join(root, 'packaging/deb', script), join(control, script));
    await chmod(join(control, script), 0o755);
  }
  const file = join(output, `lockstep_${debianVersion}_${architecture}.deb`);
  const options = ['--root-owner-group', '-Zzstd', '-z10', '--build', tree, file];
  runTool('dpkg-deb', options);
  return file;
}
