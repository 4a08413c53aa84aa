/** A repository for dnf outside of the guests. Like RHEL's, it keeps every version. */
import { once } from 'node:events';
import { createReadStream, existsSync } from 'node:fs';
import { createServer } from 'node:http';
import { join, normalize } from 'node:path';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import type { Fleet } from './fleet.ts';
import { outside } from './network.ts';
import { basePackage, buildRpm, type RpmPackage } from './rpm-package.ts';
import { shell } from './shell.ts';

const port = 8000;

export class RpmRepository {
  isAway = false;
  readonly #folder = temporaryDirectory();

  /** Serves the repository, makes it the only one of the guests, and installs these packages. */
  async start({ guests }: Fleet, packages: readonly RpmPackage[]): Promise<void> {
    const server = createServer(({ url = '' }, response) => {
      const path = join(this.#folder, normalize(decodeURIComponent(url)));
      if (this.isAway || !existsSync(path)) response.writeHead(this.isAway ? 503 : 404).end();
      else createReadStream(path).pipe(response);
    });
    await once(server.listen(port, outside), 'listening');
    await this.upload(basePackage, ...packages);
    const script = `printf '%s\\n' [updates] name=updates baseurl=http://${outside}:${port}/ gpgcheck=0 \\
        >/etc/yum.repos.d/updates.repo
      dnf --assumeyes install ${packages.map(({ name }) => name).join(' ')}
      touch -d '1 hour ago' /var/lib/rpm/rpmdb.sqlite /etc/yum.repos.d /etc/dnf/*.* /etc/dnf/vars/* /etc/dnf/plugins/*`;
    await Promise.all(guests.map((guest) => guest.run(script)));
  }

  async offer(fleet: Fleet, ...packages: RpmPackage[]): Promise<void> {
    await this.upload(...packages);
    await this.checkNow(fleet);
  }

  /** Restarts the agents, which then check for updates as they would within an hour. */
  async checkNow(fleet: Fleet): Promise<void> {
    const restart = 'systemctl restart lockstep-reboot-agent';
    await fleet.during(Promise.all(fleet.guests.map((guest) => guest.run(restart))));
  }

  /** Publishes packages without making the guests check for them. */
  async upload(...packages: RpmPackage[]): Promise<void> {
    for (const one of packages)
      await buildRpm(one, join(this.#folder, `${one.name}-${one.version.replace(':', '_')}.rpm`));
    await shell(this.#folder, 'createrepo_c --quiet .');
  }
}
