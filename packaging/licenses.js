// Collects the licences of the software that the bundles and the single executable contain. They
// must accompany each copy.
import { readdir, readFile, realpath } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { thirdParties } from './third-parties.js';

export const licenseSeparator = `\n${'-'.repeat(80)}\n\n`;

/** @param node the path of a Node that is contained too. */
export async function licenses(node) {
  const parts = node === undefined ? [] : [`Node.js\n\n${await licenseOfNode(node)}`];
  for (const { folder, manifest } of await thirdParties()) {
    const file = (await readdir(folder)).find((each) => /^licen[cs]e/i.test(each));
    // Some packages only name their licence.
    const text = file === undefined ? manifest.license : await readFile(join(folder, file), 'utf8');
    parts.push(`${manifest.name} ${manifest.version}\n\n${text}`);
  }
  return parts.map((part) => `${part.trim()}\n`).join(licenseSeparator);
}

/** Official archives and images have the text beside `bin`, Debian packages in /usr/share/doc. */
async function licenseOfNode(node) {
  const base = join(dirname(await realpath(node)), '..');
  for (const name of ['LICENSE', 'share/doc/nodejs/copyright']) {
    const text = await readFile(join(base, name), 'utf8').catch(() => undefined);
    if (text !== undefined) return text;
  }
  console.error(
    `${base} does not contain Node's LICENSE file; use an official Node build for packages that you publish`,
  );
  return 'https://github.com/nodejs/node/blob/main/LICENSE';
}
