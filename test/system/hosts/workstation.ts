/** An operator's machine, which logs in to the guests through their sshd. */
import { write } from '../../support/processes/installed-package.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import type { Fleet } from './fleet.ts';
import { shell } from './shell.ts';

/** Returns a directory whose `bin/ssh` can log in to each guest by name. */
export async function setUpWorkstation({ guests }: Fleet): Promise<string> {
  const home = temporaryDirectory();
  const hosts = guests.map(({ name, address }) => `Host ${name}\nHostName ${address}\n`).join('');
  write(home, {
    config: `IdentityFile ${home}/key\nIdentitiesOnly yes\nUserKnownHostsFile ${home}/known\nStrictHostKeyChecking accept-new\n${hosts}`,
    'bin/ssh': `#!/bin/sh\nexec /usr/bin/ssh -F ${home}/config "$@"\n`,
  });
  const key = await shell(
    home,
    `chmod +x bin/ssh; ssh-keygen -qt ed25519 -N '' -f key; cat key.pub`,
  );
  for (const guest of guests) {
    await guest.run('mkdir -p /root/.ssh');
    await guest.write('/root/.ssh/authorized_keys', key);
  }
  return home;
}
