/**
 * A repository of apt outside of the guests, which `unattended-upgrade` takes for Debian's security
 * updates.
 */
import { once } from 'node:events';
import { copyFileSync, createReadStream, existsSync } from 'node:fs';
import { createServer } from 'node:http';
import { basename, dirname, join } from 'node:path';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { buildDeb, type Package } from './deb-package.ts';
import { indexAsSecurityUpdates, updatePackage } from './debian.ts';
import type { Fleet } from './fleet.ts';
import { outside } from './network.ts';
import { quoted, shell } from './shell.ts';
import { metapackage } from './vm/kernels.ts';

const port = 8000;

export class Repository {
  isAway = false;
  readonly #folder = temporaryDirectory();
  readonly #vendorFolder = temporaryDirectory();

  /**
   * Serves the repository, makes it the only one of the guests, and gives them version 1 of the
   * package `site`.
   */
  async start({ guests, debian }: Fleet): Promise<void> {
    const server = createServer(({ url = '' }, response) => {
      const folder = url.startsWith('/vendor/') ? this.#vendorFolder : this.#folder;
      const path = join(folder, basename(decodeURIComponent(url)));
      if (this.isAway || !existsSync(path)) response.writeHead(this.isAway ? 503 : 404).end();
      else createReadStream(path).pipe(response);
    });
    await once(server.listen(port, outside), 'listening');
    await buildDeb({ name: 'site', version: '1' }, this.#folder);
    await indexAsSecurityUpdates(this.#folder, debian.codename);
    const script = `echo 'deb [trusted=yes] http://${outside}:${port}/ ./' >/etc/apt/sources.list
      busybox wget -q -O /tmp/site.deb http://${outside}:${port}/site_1_all.deb
      dpkg -i /tmp/site.deb`;
    await Promise.all(guests.map((guest) => guest.run(script)));
  }

  async offer(fleet: Fleet, ...offered: readonly Package[]): Promise<void> {
    for (const one of offered) await buildDeb(one, this.#folder);
    await this.#publish(fleet);
  }

  /** Serves a file of this machine, and returns its URL. */
  share(path: string): string {
    copyFileSync(path, join(this.#folder, basename(path)));
    return `http://${outside}:${port}/${basename(path)}`;
  }

  /** Publishes packages without making the guests check for them. */
  async upload({ debian }: Fleet, ...offered: readonly Package[]): Promise<void> {
    for (const one of offered) await buildDeb(one, this.#folder);
    await indexAsSecurityUpdates(this.#folder, debian.codename);
  }

  /** The same as a vendor does, whose packages `unattended-upgrade` leaves alone by default. */
  async uploadAsVendor({ guests }: Fleet, offered: Package): Promise<void> {
    await buildDeb(offered, this.#vendorFolder);
    await shell(this.#vendorFolder, 'apt-ftparchive packages . >Packages');
    const source = `deb [trusted=yes] http://${outside}:${port}/vendor/ ./`;
    for (const guest of guests) await guest.write('/etc/apt/sources.list.d/vendor.list', source);
  }

  /**
   * Offers a copy of the old kernel under a newer name, and returns that name.
   * @param initramfs a script that prints the initramfs, which decides what the kernel does.
   */
  async offerBadKernel(fleet: Fleet, number: number, initramfs: string): Promise<string> {
    const kernel = fleet.versions.old.replace('-cloud', `.${number}-cloud`);
    const postinst = `cp /boot/vmlinuz-${fleet.versions.old} /boot/vmlinuz-${kernel}
      (${initramfs}) >/boot/initrd.img-${kernel}
      /etc/kernel/postinst.d/unattended-upgrades; update-grub`;
    const name = `linux-image-${kernel}`;
    await buildDeb({ name, version: '1', postinst }, this.#folder);
    await this.offer(fleet, { name: metapackage, version: String(number), depends: name });
    return kernel;
  }

  async offerNewKernel(fleet: Fleet): Promise<void> {
    const updates = join(fleet.debian.root, dirname(updatePackage));
    await shell(this.#folder, `ln -s ${quoted(updates)}/*.deb .`);
    await this.#publish(fleet);
  }

  /** The guests check immediately, as their agents would within an hour. */
  async #publish(fleet: Fleet): Promise<void> {
    await indexAsSecurityUpdates(this.#folder, fleet.debian.codename);
    const update = 'until apt-get -qq update; do sleep 5; done';
    await fleet.during(Promise.all(fleet.guests.map((guest) => guest.run(update))));
  }
}
