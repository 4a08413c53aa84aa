/** Programs that only a few scenarios need, and that the cached system therefore lacks. */
import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import type { Guest } from './guest.ts';
import { outside } from './network.ts';
import { quoted, shell } from './shell.ts';

/** Copies a directory to `/opt` on each host, and installs the Debian packages in it. */
export async function installExtraPackages(
  hosts: readonly Guest[],
  directory: string,
): Promise<void> {
  const archive = join(temporaryDirectory(), 'packages.tar');
  await shell(directory, `tar -cf ${quoted(archive)} *`);
  const mirror = createServer((_, response) => createReadStream(archive).pipe(response));
  await once(mirror.listen(9001, outside), 'listening');
  const script = `cd /opt; busybox wget -qO- http://${outside}:9001/ | tar -x; dpkg -i *.deb; rm *.deb`;
  await Promise.all(hosts.map((host) => host.run(script)));
  mirror.close();
}
