// The packages of others that Lockstep contains: for the licences and the bill of materials.
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { manifestIn, root, workspaces } from './libraries.js';

/**
 * Returns folder and package.json of each such package, also of those inside the bundles of command
 * and console.
 */
export async function thirdParties() {
  const shipped = (await workspaces()).filter(({ manifest }) => !manifest.private);
  const folder = join(root, 'console');
  const page = await manifestIn(folder);
  // The console is bundled with the packages that it has for development.
  const dependencies = { ...page.dependencies, ...page.devDependencies };
  return dependenciesOf([...shipped, { folder, manifest: { dependencies } }]);
}

/**
 * Returns the installed packages of others on which these packages depend, directly or not, sorted
 * by name.
 */
async function dependenciesOf(packages) {
  const found = new Map();
  const waiting = [...packages];
  for (const user of waiting) {
    const { dependencies, optionalDependencies } = user.manifest;
    const peers = found.has(user.folder) ? requiredPeersOf(user.manifest) : [];
    for (const name of [...Object.keys({ ...dependencies, ...optionalDependencies }), ...peers]) {
      const folder = installedFolder(name, user.folder);
      if (folder === undefined && name in (optionalDependencies ?? {})) continue;
      if (folder === undefined) throw new Error(`${name} is not installed; run: npm ci`);
      if (found.has(folder)) continue;
      const one = { folder, manifest: await manifestIn(folder) };
      found.set(folder, one);
      waiting.push(one);
    }
  }
  return [...found.values()]
    .filter(({ manifest }) => !manifest.name.startsWith('@lockstep/'))
    .sort((a, b) => a.manifest.name.localeCompare(b.manifest.name, 'en'));
}

/** npm installs these along with a package, and a bundle contains them. */
function requiredPeersOf({ peerDependencies = {}, peerDependenciesMeta = {} }) {
  return Object.keys(peerDependencies).filter((name) => !peerDependenciesMeta[name]?.optional);
}

/** Searches as Node does. */
function installedFolder(name, from) {
  const folder = join(from, 'node_modules', name);
  if (existsSync(folder)) return folder;
  return dirname(from) === from ? undefined : installedFolder(name, dirname(from));
}
