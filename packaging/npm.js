// Builds the npm packages from the built project. `npm run build:npm` builds the project first. The
// packages have no scripts, and only what runs or is read.
import { execFileSync } from 'node:child_process';
import { cp, mkdir, writeFile } from 'node:fs/promises';
import { dirname, join, posix, relative, sep } from 'node:path';
import { buildPackage } from './build-package.js';
import { manifestIn, root, withoutSources, workspaces } from './libraries.js';
import { licenses } from './licenses.js';
import { mendLinks, writeManual } from './manual.js';
import { npmCommand } from './npm-command.js';
import { shippedFiles } from './shipped-files.js';

await buildPackage(
  async (folder, { output, repository }) => {
    const parts = (await workspaces()).filter(({ manifest }) => !manifest.private);
    const copies = [await copyRoot(join(folder, 'lockstep'), repository)];
    for (const part of parts)
      copies.push(await copyPart(part, join(folder, part.manifest.name), repository));
    return copies.map((copy) => pack(copy, output)).join('\n');
  },
  { needsExecutable: false },
);

async function copyRoot(copy, repository) {
  await writeManual(copy, repository);
  const manifest = await manifestIn(root);
  // The manual's pages stay, because their links have been mended.
  for (const name of ['LICENSE', ...manifest.files])
    await cp(join(root, name), join(copy, name), { recursive: true, force: false });
  await writeManifest(copy, manifest, '', repository);
  return copy;
}

async function copyPart({ folder, manifest }, copy, repository) {
  for (const [path, text] of await shippedFiles({ folder, manifest })) {
    await mkdir(dirname(join(copy, path)), { recursive: true });
    await writeFile(join(copy, path), text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
  }
  const directory = relative(root, folder).replaceAll(sep, '/');
  for (const name of ['LICENSE', 'README.md']) await cp(join(folder, name), join(copy, name));
  await mendLinks(join(copy, 'README.md'), posix.join(directory, 'README.md'), repository);
  if (['cli', 'server'].includes(directory))
    await writeFile(join(copy, 'LICENSES-OF-OTHERS'), await licenses());
  const published = { ...manifest };
  if (directory === 'cli') {
    // The bundle contains the other dependencies.
    const { yaml } = (await manifestIn(join(root, 'server'))).dependencies;
    published.dependencies = { '@lockstep/server': manifest.version, yaml };
  }
  await writeManifest(copy, published, directory, repository);
  return copy;
}

function writeManifest(copy, manifest, directory, repository) {
  const { scripts, workspaces, files, devDependencies, overrides, allowScripts, ...rest } =
    manifest;
  const links = repository && {
    repository: { type: 'git', url: `git+${repository}.git`, directory: directory || undefined },
    homepage: repository,
    bugs: `${repository}/issues`,
  };
  // Packages with a scope are private by default.
  const published = { ...rest, publishConfig: { access: 'public' }, ...links };
  return writeFile(join(copy, 'package.json'), `${JSON.stringify(published, withoutSources, 2)}\n`);
}

function pack(folder, output) {
  const flags = ['--ignore-scripts', '--loglevel=error', '--pack-destination', output];
  const name = execFileSync(...npmCommand(['pack', ...flags]), { cwd: folder, encoding: 'utf8' });
  return join(output, name.trim());
}
