// The manual as packages contain it: without the sources, and without links that lead nowhere.
import { existsSync } from 'node:fs';
import { cp, readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join, posix, sep } from 'node:path';
import { root } from './libraries.js';
import { currentCommit } from './repository.js';

const parts = [
  'README.md',
  'ARCHITECTURE.md',
  'CONTRIBUTING.md',
  'SECURITY.md',
  'docs',
  'examples',
  'packaging/ansible',
  'packaging/kubernetes.yaml',
  'packaging/kubernetes-reboot-agent.yaml',
  'packaging/monitoring',
];

const omitted = /\/(import-rules\.ts|lockstep-data|node_modules|fleet-demo\/(?!README\.md).+)$/;

const withSlashes = (path) => path.replaceAll(sep, '/');

/**
 * Copies the manual into `folder`, with the examples and the files that its pages tell users to
 * apply. The fleet demo runs only in a clone, so only its page is copied.
 */
export async function writeManual(folder, repository) {
  const filter = (path) => !omitted.test(withSlashes(path));
  for (const part of parts) {
    await cp(join(root, part), join(folder, part), { recursive: true, filter });
  }
  const pages = (await readdir(folder, { recursive: true })).filter((name) => name.endsWith('.md'));
  for (const page of pages) await mendLinks(join(folder, page), withSlashes(page), repository);
}

/**
 * Points each link to a file that is missing beside the copy of a page to the repository. Without
 * one, the page names the path.
 * @param page the path of the original in the project.
 */
export async function mendLinks(copy, page, repository) {
  const link = /(!?)\[((?:[^[\]\n`]|`[^`\n]*`)*)\]\((?![a-z]+:)([^)#\s]+)(#[^)\s]*)?\)/g;
  const revision = repository && (currentCommit() ?? 'HEAD');
  const mend = (whole, image, text, target, heading = '') => {
    if (existsSync(join(dirname(copy), target))) return whole;
    const path = posix.join(posix.dirname(page), target);
    if (repository === undefined) {
      return text === `\`${posix.basename(path)}\`` || text === `\`${path}\``
        ? `\`${path}\``
        : `${text} (\`${path}\`)`;
    }
    return `${image}[${text}](${repository}/${image ? 'raw' : 'blob'}/${revision}/${path}${heading})`;
  };
  // Every second part is a block of code.
  const parts = (await readFile(copy, 'utf8')).split(/(^ *```[\s\S]*?^ *```)/m);
  const mended = parts.map((part, at) => (at % 2 === 0 ? part.replace(link, mend) : part));
  await writeFile(copy, mended.join(''));
}
