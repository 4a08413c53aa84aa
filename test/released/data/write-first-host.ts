/** Writes the files of a host on which `lockstep reboot init` and `join` have run: settings, certificates and data. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { builtCheckout } from '../built-checkout.ts';
import { firstHost } from './stored-values.ts';

/** Returns the root directory. Uses the release's own stand-in for systemd, so that this machine stays unchanged. */
export async function writeFirstHost(): Promise<string> {
  const support = join(await builtCheckout(), 'test/system/support/setup-host.ts');
  const { SetupHost } = await import(pathToFileURL(support).href);
  const host = new SetupHost({ after: () => {} }, firstHost.name);
  const { token } = await host.init({ notify: false, address: firstHost.address });
  await host.join(token, host.pretence);
  for (const unit of [...host.services.keys()].reverse()) await host.stop(unit);
  for (const name of firstHost.filesWithPaths) {
    const path = host.paths[name];
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll(host.root, firstHost.rootMarker));
  }
  return host.root;
}
