// Copies the built project into the folders of npm packages. They have no scripts, and only what
// runs or is read.
import { cp, readdir, rm, writeFile } from 'node:fs/promises';
import { join, posix, relative, sep } from 'node:path';
import { removeEarlierBuild } from './bundle.js';
import { keepOneSetOfDeclarations } from './declarations.js';
import { copyDependency } from './dependency-files.js';
import { manifestIn, root, workspaces } from './libraries.js';
import { licenses } from './licenses.js';
import { mendLinks, writeManual } from './manual.js';
import { dependenciesOf } from './third-parties.js';

/** What else happens to the copy of a workspace. It may change the manifest. */
const finishes = {
  '@lockstep/server': async (copy) => {
    for (const file of await compiledModulesIn(copy)) await rm(file);
    await removeEarlierBuild(join(copy, 'dist/bundle'));
    await writeFile(join(copy, 'LICENSES-OF-OTHERS'), await licenses());
  },
  // The bundle contains the other dependencies.
  '@lockstep/cli': async (copy, manifest) => {
    const { yaml } = (await manifestIn(join(root, 'server'))).dependencies;
    manifest.dependencies = { '@lockstep/server': manifest.version, yaml };
    await removeEarlierBuild(join(copy, 'dist/command'));
    await writeFile(join(copy, 'LICENSES-OF-OTHERS'), await licenses());
  },
};

/** Writes the package `lockstep` without its node_modules. */
export async function copyRoot(whole, repository) {
  await writeManual(whole, repository);
  const manifest = await manifestIn(root);
  await copyFiles(root, whole, manifest);
  await writeManifest(whole, publishedManifest(manifest, '', repository));
}

/**
 * Writes the public workspaces to the node_modules of `whole`. Returns each with the path of its
 * `copy`.
 */
export async function copyParts(whole, repository) {
  const parts = [];
  for (const workspace of await workspaces()) {
    if (workspace.manifest.private) continue;
    const copy = join(whole, 'node_modules', workspace.manifest.name);
    parts.push({ ...workspace, copy, manifest: await copyWorkspace(workspace, copy, repository) });
  }
  return parts;
}

/** Returns the manifest of the copy. */
async function copyWorkspace({ folder, manifest }, copy, repository) {
  const directory = relative(root, folder).replaceAll(sep, '/');
  await copyFiles(folder, copy, manifest);
  await cp(join(folder, 'README.md'), join(copy, 'README.md'));
  await mendLinks(join(copy, 'README.md'), posix.join(directory, 'README.md'), repository);
  if (manifest.exports !== undefined) await keepOneSetOfDeclarations(copy, manifest);
  const published = publishedManifest(manifest, directory, repository);
  await finishes[manifest.name]?.(copy, published);
  await writeManifest(copy, published);
  return published;
}

/** Copies the licence, and the `files` of a manifest that the copy does not have yet. */
async function copyFiles(folder, copy, { files }) {
  const omitted = files
    .filter((name) => name[0] === '!')
    .map((name) => join(folder, name.slice(1)));
  const isWanted = (path) => !omitted.includes(path) && !path.endsWith('.tsbuildinfo');
  for (const name of ['LICENSE', ...files.filter((one) => one[0] !== '!')]) {
    const options = { recursive: true, force: false, filter: isWanted };
    await cp(join(folder, name), join(copy, name), options);
  }
}

function publishedManifest(manifest, directory, repository) {
  const { scripts, workspaces, files, devDependencies, overrides, allowScripts, ...rest } =
    manifest;
  const withoutSources = (key, value) => (key === 'lockstep-source' ? undefined : value);
  const published = JSON.parse(JSON.stringify(rest, withoutSources));
  // Packages with a scope are private by default.
  published.publishConfig = { access: 'public' };
  if (repository === undefined) return published;
  return {
    ...published,
    repository: { type: 'git', url: `git+${repository}.git`, directory: directory || undefined },
    homepage: repository,
    bugs: `${repository}/issues`,
  };
}

function writeManifest(copy, manifest) {
  return writeFile(join(copy, 'package.json'), `${JSON.stringify(manifest, undefined, 2)}\n`);
}

/** Returns the modules that the compiler wrote, as opposed to bundles. */
async function compiledModulesIn(copy) {
  const names = await readdir(join(copy, 'dist'), { recursive: true });
  const compiled = names.filter((name) => /^(?!(bundle|cjs|console)[/\\]).*\.js$/.test(name));
  return compiled.map((name) => join(copy, 'dist', name));
}

/** The package `lockstep` contains all that it needs, so it installs without a registry. */
export async function addDependencies(whole, parts) {
  for (const dependency of await dependenciesOf(parts)) {
    const { folder } = dependency;
    const owner = parts.find((part) => folder.startsWith(part.folder + sep));
    const copy = join(owner?.copy ?? whole, relative(owner?.folder ?? root, folder));
    await copyDependency(dependency, copy);
  }
}
