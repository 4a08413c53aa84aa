/** A repository of apt outside of the guests, which `unattended-upgrade` takes for Debian's security updates. */
import { once } from 'node:events';
import { createReadStream, existsSync } from 'node:fs';
import { createServer } from 'node:http';
import { basename, join } from 'node:path';
import { write } from '../../support/installed-package.ts';
import { temporaryDirectory } from '../../support/processes.ts';
import { metapackage } from './debian.ts';
import type { Fleet } from './fleet.ts';
import { outside } from './network.ts';
import { quoted, shell } from './shell.ts';

export interface Package {
  readonly name: string;
  readonly version: string;
  readonly depends?: string;
  readonly postinst?: string;
  readonly files?: Readonly<Record<string, string>>;
}

const port = 8000;

export class Repository {
  isAway = false;
  readonly #folder = temporaryDirectory();

  /** Serves the repository, makes it the only one of the guests, and gives them version 1 of the package `site`. */
  async start({ guests }: Fleet): Promise<void> {
    const server = createServer(({ url = '' }, response) => {
      const path = join(this.#folder, basename(decodeURIComponent(url)));
      if (this.isAway || !existsSync(path)) response.writeHead(this.isAway ? 503 : 404).end();
      else createReadStream(path).pipe(response);
    });
    await once(server.listen(port, outside), 'listening');
    await this.#build({ name: 'site', version: '1' });
    await this.#index();
    const script = `echo 'deb [trusted=yes] http://${outside}:${port}/ ./' >/etc/apt/sources.list
      busybox wget -q -O /tmp/site.deb http://${outside}:${port}/site_1_amd64.deb
      dpkg -i /tmp/site.deb`;
    await Promise.all(guests.map((guest) => guest.run(script)));
  }

  async offer(fleet: Fleet, offered: Package): Promise<void> {
    await this.#build(offered);
    await this.#publish(fleet);
  }

  /**
   * Offers a copy of the old kernel under a newer name, and returns that name.
   * @param initramfs a script that prints the initramfs, which decides what the kernel does.
   */
  async offerBadKernel(fleet: Fleet, number: number, initramfs: string): Promise<string> {
    const kernel = fleet.kernels.old.replace('-cloud', `.${number}-cloud`);
    const postinst = `cp /boot/vmlinuz-${fleet.kernels.old} /boot/vmlinuz-${kernel}
      (${initramfs}) >/boot/initrd.img-${kernel}
      /etc/kernel/postinst.d/unattended-upgrades; update-grub`;
    const name = `linux-image-${kernel}`;
    await this.#build({ name, version: '1', postinst });
    await this.offer(fleet, { name: metapackage, version: String(number), depends: name });
    return kernel;
  }

  async offerNewKernel(fleet: Fleet): Promise<void> {
    await shell(this.#folder, `ln -s ${quoted(fleet.updates)}/*.deb .`);
    await this.#publish(fleet);
  }

  /** The guests ask at once, as their agents would within an hour. */
  async #publish(fleet: Fleet): Promise<void> {
    await this.#index();
    const update = 'until apt-get -qq update; do sleep 5; done';
    await fleet.during(Promise.all(fleet.guests.map((guest) => guest.run(update))));
  }

  async #build({ name, version, depends = '', postinst = '', files = {} }: Package): Promise<void> {
    const work = temporaryDirectory();
    const control = `Package: ${name}\nVersion: ${version}\nArchitecture: amd64\nDepends: ${depends}\nMaintainer: Lockstep maintainers\nDescription: an update\n`;
    write(work, {
      ...files,
      'DEBIAN/control': control,
      'DEBIAN/postinst': `#!/bin/sh -e\n${postinst}\n`,
    });
    await shell(work, `chmod -R 755 .; dpkg-deb -Zgzip --build . ${quoted(this.#folder)}`);
  }

  async #index(): Promise<void> {
    await shell(
      this.#folder,
      `rm -f Release; apt-ftparchive packages . >Packages
      . /etc/os-release; field=APT::FTPArchive::Release
      apt-ftparchive -o $field::Origin=Debian -o $field::Label=Debian-Security \\
        -o $field::Codename=$VERSION_CODENAME-security release . >next
      mv next Release`,
    );
  }
}
