/**
 * What `--released` measures. It is built like this checkout, because bundling affects speed and
 * memory.
 */
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { builtCheckout } from '../released/built-checkout.ts';
import type { Libraries } from '../released/version.ts';

export async function comparedCheckout(): Promise<string> {
  const checkout = process.env.BENCH_CHECKOUT;
  return checkout === undefined ? builtCheckout() : resolve(checkout);
}

export async function comparedCommand(): Promise<string> {
  return join(await comparedCheckout(), 'cli/bin/lockstep.js');
}

export async function comparedLibraries(): Promise<Pick<Libraries, 'client' | 'locks'>> {
  const require = createRequire(join(await comparedCheckout(), 'package.json'));
  const urlOf = (name: string): string => pathToFileURL(require.resolve(name)).href;
  return {
    client: await import(urlOf('@lockstep/client')),
    locks: await import(urlOf('@lockstep/locks')),
  };
}
