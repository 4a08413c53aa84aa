/** The Debian packages of Lockstep that the guests run. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { cached } from '../../released/cache.ts';
import { checkoutRecipe, releasedCheckout } from '../../released/checkout.ts';
import { root } from '../../released/history.ts';
import type { Release } from '../../released/releases.ts';
import { temporaryDirectory } from '../../support/processes.ts';
import { quoted, shell } from './shell.ts';

/** The last release whose manual had a script for HAProxy, which must work after an upgrade. */
const release: Release = '085b682';

export function packageOfWorkingTree(): Promise<string> {
  return buildPackage(root);
}

export async function packageOfRelease(): Promise<string> {
  const folder = await cached({
    name: `deb-${release}`,
    // The package contains the Node that builds it.
    inputs: [checkoutRecipe, readFileSync(import.meta.filename, 'utf8'), process.version],
    make: async (output) => {
      const copy = temporaryDirectory();
      await shell(copy, `cp -a ${quoted(await releasedCheckout(release))}/. .`);
      await shell(output, `cp ${quoted(await buildPackage(copy))} lockstep.deb`);
    },
  });
  return join(folder, 'lockstep.deb');
}

/** Unpacks a package, and returns the path of its command. */
export async function commandOf(file: string): Promise<string> {
  const folder = temporaryDirectory();
  await shell(folder, `dpkg-deb --extract ${quoted(file)} .`);
  return join(folder, 'usr/bin/lockstep');
}

function buildPackage(checkout: string): Promise<string> {
  const output = quoted(temporaryDirectory());
  return shell(
    checkout,
    `npm run build >&2
    node packaging/executable.js --output ${output}/lockstep >&2
    node packaging/deb.js --executable ${output}/lockstep --output ${output}`,
  );
}
