// The files that the Debian package and the RPM install.
import { chmod, copyFile, mkdir } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { root } from './libraries.js';
import { writeManual } from './manual.js';

const units = 'usr/lib/systemd/system';
const agentUnit = 'lockstep-reboot-agent.service';
const nginxUnit = 'lockstep-nginx.service';
const kubernetes = 'recipes/reboot-coordinator/kubernetes';

/** Copies the files into `tree`, which stands for the root directory of the host. */
export async function writeTree(tree, executable, repository) {
  await writeManual(join(tree, 'usr/share/doc/lockstep'), repository);
  const files = [
    [executable, 'usr/bin/lockstep', 0o755],
    ['packaging/linux/lockstep.service', `${units}/lockstep.service`, 0o644],
    ['packaging/linux/lockstep-backup.service', `${units}/lockstep-backup.service`, 0o644],
    ['packaging/linux/lockstep-backup.timer', `${units}/lockstep-backup.timer`, 0o644],
    ['packaging/linux/lockstep-exporter.service', `${units}/lockstep-exporter.service`, 0o644],
    [`recipes/reboot-coordinator/systemd/${agentUnit}`, `${units}/${agentUnit}`, 0o644],
    [`recipes/reboot-coordinator/systemd/${nginxUnit}`, `${units}/${nginxUnit}`, 0o644],
    [`${kubernetes}/kubernetes-check.sh`, 'usr/share/lockstep/kubernetes-check.sh', 0o755],
    [`${kubernetes}/kubernetes-drain.sh`, 'usr/share/lockstep/kubernetes-drain.sh', 0o755],
    [`${kubernetes}/kubernetes-undrain.sh`, 'usr/share/lockstep/kubernetes-undrain.sh', 0o755],
    ['packaging/linux/member.yaml', 'etc/lockstep/member.yaml', 0o644],
    // May contain a password.
    ['packaging/linux/reboot-agent.env', 'etc/lockstep/reboot-agent.env', 0o600],
    ['packaging/monitoring/alerts.yaml', 'usr/share/lockstep/alerts.yaml', 0o644],
    ['packaging/monitoring/dashboard.json', 'usr/share/lockstep/dashboard.json', 0o644],
    ['LICENSE', 'usr/share/doc/lockstep/copyright', 0o644],
    [`${executable}.licenses`, 'usr/share/doc/lockstep/licenses', 0o644],
  ];
  for (const [from, to, mode] of files) {
    const target = join(tree, to);
    await mkdir(dirname(target), { recursive: true });
    await copyFile(resolve(root, from), target);
    await chmod(target, mode);
  }
}
