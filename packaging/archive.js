// Builds the archive from the single executable: `npm run build:archive`. Its install.sh works on
// any Linux.
import { copyFile, mkdir, symlink } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { buildPackage, writeArchive } from './build-package.js';
import { bundleLibatomic } from './libatomic.js';
import { root } from './libraries.js';
import { writeManual } from './manual.js';

const files = [
  'LICENSE',
  'packaging/linux/install.sh',
  'packaging/linux/lockstep.service',
  'packaging/linux/lockstep-backup.service',
  'packaging/linux/lockstep-backup.timer',
  'packaging/linux/lockstep-exporter.service',
  'packaging/linux/member.yaml',
  'packaging/linux/reboot-agent.env',
  'recipes/reboot-coordinator/systemd/lockstep-nginx.service',
  'recipes/reboot-coordinator/systemd/lockstep-reboot-agent.service',
  'recipes/reboot-coordinator/kubernetes/kubernetes-check.sh',
  'recipes/reboot-coordinator/kubernetes/kubernetes-drain.sh',
  'recipes/reboot-coordinator/kubernetes/kubernetes-undrain.sh',
];

await buildPackage(async (folder, { executable, output, repository, version }) => {
  const name = `lockstep-${version}-linux-${process.arch}`;
  const content = join(folder, name);
  // The same layout as after the installation, so that the executable finds its library in both.
  await mkdir(join(content, 'bin'), { recursive: true });
  await copyFile(executable, join(content, 'bin/lockstep'));
  await symlink('bin/lockstep', join(content, 'lockstep'));
  await copyFile(`${executable}.licenses`, join(content, 'licenses'));
  await bundleLibatomic(join(content, 'bin/lockstep'), join(content, 'licenses'));
  for (const file of files) await copyFile(join(root, file), join(content, basename(file)));
  await writeManual(join(content, 'manual'), repository);
  const file = join(output, `${name}.tar.gz`);
  writeArchive(file, folder, [name]);
  return file;
});
