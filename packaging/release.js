// Builds all files of a version into dist/release: `npm run release`. It uploads nothing.
import { createHash } from 'node:crypto';
import { copyFile, readdir, readFile, rename, stat, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import { billOfMaterials } from './bill-of-materials.js';
import { builtExecutable, exitOnError, requireTool, runScript, tools } from './build-package.js';
import {
  nodeOption,
  officialBuilds,
  resolveNode,
  versionOfContainedNode,
  whyUnmaintained,
} from './contained-node.js';
import { patchelf } from './libatomic.js';
import { manifestIn, root } from './libraries.js';
import { currentCommit, hasUncommittedChanges, repositoryUrl } from './repository.js';

const usage = `usage: npm run release -- [OPTION...]
  --repository URL   repository URL for the package metadata (default: the Git remote "origin")
  --node PATH        Node binary to embed in the executable (default: the one running this script)
  --unmaintained     allow a Node version that has reached end of life
  --without KIND     skip deb or rpm if its build tools are not installed (repeatable)
`;

await exitOnError(async () => {
  const { values } = parseArgs({
    options: {
      repository: { type: 'string' },
      node: nodeOption,
      unmaintained: { type: 'boolean' },
      without: { type: 'string', multiple: true, default: [] },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help) return void process.stdout.write(usage);
  const node = resolveNode(values.node);
  const kinds = kindsWithout(values.without);
  const repository = repositoryUrl(values.repository);
  const nodeVersion = versionOfContainedNode(node);
  const unmaintained = whyUnmaintained(nodeVersion);
  if (unmaintained !== undefined && !values.unmaintained) {
    throw new Error(
      `${unmaintained}.\n${officialBuilds}\nTo build with this Node version anyway: npm run release -- --unmaintained`,
    );
  }
  await release({ kinds, repository, node, nodeVersion, unmaintained });
});

async function release({ kinds, repository, node, nodeVersion, unmaintained }) {
  const manifest = await manifestIn(root);
  const { version } = manifest;
  runScript('clean');
  // The folder gets its name at the end, so that an interrupted release does not look complete.
  const [draft, output] = [join(root, 'dist/packages'), join(root, 'dist/release')];
  const flags = repository === undefined ? [] : ['--repository', repository];
  // This script also builds the project.
  runScript('build:npm', ...flags);
  runScript('build:executable', '--node', node);
  for (const kind of kinds) runScript(`build:${kind}`, '--executable', builtExecutable, ...flags);

  for (const suffix of ['', '.licenses']) {
    const name = `lockstep-${version}-linux-${process.arch}${suffix}`;
    await copyFile(`${builtExecutable}${suffix}`, join(draft, name));
  }
  const bill = await billOfMaterials(manifest, nodeVersion, repository);
  await writeFile(join(draft, `lockstep-${version}.cdx.json`), JSON.stringify(bill, undefined, 2));
  const notes = await notesOf({ version, node: nodeVersion, unmaintained }, await readdir(draft));
  await writeFile(join(draft, 'RELEASE-NOTES.md'), notes);
  await writeFile(join(draft, 'SHA256SUMS'), await checksumsOf(draft));
  await rename(draft, output);
  await report(output, version, repository);
}

/** @throws Error if a tool is missing, before anything is built. */
function kindsWithout(omitted) {
  if (process.platform !== 'linux') throw new Error('a release can only be built on Linux');
  const unknown = omitted.find((kind) => !Object.hasOwn(tools, kind));
  if (unknown !== undefined) throw new Error(`--without is "${unknown}"; it must be deb or rpm`);
  const kinds = Object.keys(tools).filter((kind) => !omitted.includes(kind));
  for (const kind of kinds) {
    requireTool(...tools[kind], `, or skip the package: npm run release -- --without ${kind}`);
  }
  requireTool(...patchelf);
  return ['archive', 'image', ...kinds];
}

/**
 * Fills in release-notes.md. `{*.deb}` is the file whose name ends so; a line with a missing file
 * or value is dropped.
 */
async function notesOf(values, files) {
  const commit = currentCommit();
  const uncommitted = hasUncommittedChanges() ? ' with uncommitted changes' : '';
  const source = commit === undefined ? 'a copy of the sources' : `commit ${commit}${uncommitted}`;
  const known = { ...values, source, arch: process.arch, changes: await latestChanges() };
  const textOf = (name) =>
    name[0] === '*' ? files.find((file) => file.endsWith(name.slice(1))) : known[name];
  const template = await readFile(join(root, 'packaging/release-notes.md'), 'utf8');
  const placeholder = /\{([*.\w]+)\}/g;
  return template
    .split('\n')
    .filter((line) => [...line.matchAll(placeholder)].every(([, name]) => textOf(name)))
    .map((line) => line.replace(placeholder, (_, name) => textOf(name)))
    .join('\n');
}

/** Returns the introduction of the changelog's newest section, without links. */
async function latestChanges() {
  const changelog = await readFile(join(root, 'docs/changelog.md'), 'utf8');
  const [, section] = changelog.split(/^###? .*$/m);
  return section.replace(/\[([^\]]+)\]\([^)]+\)/g, '$1').trim();
}

/** In the format of `sha256sum`. */
async function checksumsOf(folder) {
  const lines = [];
  for (const name of (await readdir(folder)).sort()) {
    const content = await readFile(join(folder, name));
    lines.push(`${createHash('sha256').update(content).digest('hex')}  ${name}\n`);
  }
  return lines.join('');
}

async function report(output, version, repository) {
  console.log(`\nVersion ${version} is in ${relative(root, output)}. Nothing was uploaded.`);
  for (const name of (await readdir(output)).sort()) {
    const kilobytes = Math.ceil((await stat(join(output, name))).size / 1000);
    console.log(`${kilobytes.toLocaleString('en').padStart(9)} kB  ${name}`);
  }
  if (repository === undefined) {
    console.error(
      'The packages have no repository URL. To set one, run: npm run release -- --repository URL',
    );
  }
  if (hasUncommittedChanges()) console.error('This build includes uncommitted changes.');
}
