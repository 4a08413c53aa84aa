// Builds the archive from the single executable: `npm run build:archive`. Its install.sh works on
// any Linux.
import { copyFile, mkdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { buildPackage, writeArchive } from './build-package.js';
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
  await mkdir(content);
  await copyFile(executable, join(content, 'lockstep'));
  await copyFile(`${executable}.licenses`, join(content, 'licenses'));
  for (const file of files) await copyFile(join(root, file), join(content, basename(file)));
  await writeManual(join(content, 'manual'), repository);
  const file = join(output, `${name}.tar.gz`);
  writeArchive(file, folder, [name]);
  return file;
});
