/**
 * Installs the runtimes below this folder, once: Node from conda-forge, and the others from the
 * packages of their makers.
 */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { npm } from '../../support/processes/installed-package.ts';
import { hasMicromamba, installFromCondaForge } from '../support/conda-forge.ts';

const modules = join(import.meta.dirname, 'node_modules');
const nodeVersions = { 20: '20.20.2', 24: '24.16.0', 26: '26.10.0' } as const;

type Major = keyof typeof nodeVersions;

const isThisNode = (major: Major): boolean => process.versions.node.startsWith(`${major}.`);

/** Returns the reason why this Node cannot be tested, or false. */
export function noNode(major: Major): string | false {
  return isThisNode(major) || hasMicromamba ? false : `Node ${major} needs micromamba`;
}

/** Returns the path of a Node. */
export async function installNode(major: Major): Promise<string> {
  if (isThisNode(major)) return process.execPath;
  return installFromCondaForge('nodejs', nodeVersions[major], 'node');
}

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
