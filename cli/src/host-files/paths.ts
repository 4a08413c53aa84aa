import { join } from 'node:path';

/** Where lockstep-backup.service saves its backups. */
export const localBackupDirectory = '/var/backups/lockstep';

export type Paths = ReturnType<typeof pathsBelow>;

/** Returns the paths, under `root`, of the files that the OS packages, `init` and `join` write. */
export function pathsBelow(root: string) {
  const settings = join(root, 'etc/lockstep');
  const at = (name: string): string => join(settings, name);
  return {
    settings,
    member: at('member.yaml'),
    ca: at('ca.pem'),
    caKey: at('ca-key.pem'),
    memberCert: at('member.pem'),
    memberKey: at('member-key.pem'),
    rootPassword: at('root.password'),
    dropIn: join(root, 'etc/systemd/system/lockstep.service.d/root-password.conf'),
    admin: at('admin.env'),
    token: at('join-token'),
    agent: at('reboot-agent.env'),
    agentCa: at('reboot-agent-ca.pem'),
    data: join(root, 'var/lib/lockstep'),
    backups: join(root, localBackupDirectory),
    membership: join(root, 'var/lib/lockstep-member/membership'),
    agentState: join(root, 'var/lib/lockstep-reboot-agent'),
  };
}
