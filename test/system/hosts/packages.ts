/** The Debian packages of Lockstep that the guests run. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { cached } from '../../released/cache.ts';
import { checkoutRecipe, releasedCheckout } from '../../released/checkout.ts';
import { releasedCommit, root } from '../../released/history.ts';
import { latestRelease } from '../../released/releases.ts';
import { builtExecutable } from '../../runner/environment.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { quoted, shell } from './shell.ts';

export function packageOfWorkingTree(): Promise<string> {
  const executable = builtExecutable();
  // Under the test runner, another build would replace files that other tests are using.
  return executable === undefined ? buildPackage(root) : packageExecutable(root, executable);
}

export async function packageOfRelease(): Promise<string> {
  const folder = await cached({
    name: `deb-${latestRelease}`,
    // The package contains the Node that builds it.
    inputs: [
      releasedCommit(),
      checkoutRecipe,
      readFileSync(import.meta.filename, 'utf8'),
      process.version,
    ],
    make: async (output) => {
      const copy = temporaryDirectory();
      await shell(copy, `cp -a ${quoted(await releasedCheckout())}/. .`);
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

async function buildPackage(checkout: string): Promise<string> {
  const executable = join(temporaryDirectory(), 'lockstep');
  await shell(
    checkout,
    `npm run build; node packaging/executable.js --output ${quoted(executable)}`,
  );
  return packageExecutable(checkout, executable);
}

function packageExecutable(checkout: string, executable: string): Promise<string> {
  const options = `--executable ${quoted(executable)} --output ${quoted(temporaryDirectory())}`;
  return shell(checkout, `node packaging/deb.js ${options}`);
}
