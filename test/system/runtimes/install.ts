/** Installs the runtimes below this folder, once, from the packages of their makers. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { npm } from '../../support/processes/installed-package.ts';

const modules = join(import.meta.dirname, 'node_modules');

const places = {
  bun: ['@oven', 'bin/bun'],
  deno: ['@deno', 'deno'],
  workerd: ['@cloudflare', 'bin/workerd'],
} as const;

let installing: Promise<unknown> | undefined;

/**
 * Returns the path of a runtime. npm installs only the package for this machine in the scope of its
 * maker.
 */
export async function installPackage(name: keyof typeof places): Promise<string> {
  if (!existsSync(join(modules, '.package-lock.json'))) {
    installing ??= npm(['ci', '--ignore-scripts'], import.meta.dirname);
    await installing;
  }
  const [scope, file] = places[name];
  const [own = ''] = readdirSync(join(modules, scope)).sort();
  return join(modules, scope, own, file);
}
