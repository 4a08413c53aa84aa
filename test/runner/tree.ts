import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import ignore, { type Ignore } from 'ignore';

/**
 * Returns the paths of all files that .gitignore doesn't exclude, sorted, relative to `root` and
 * separated by `/`. Works without Git, as in a source archive.
 */
export function projectFiles(root: string): string[] {
  const rules = readFileSync(join(root, '.gitignore'), 'utf8');
  return list(root, '', ignore({ ignoreCase: false }).add('.git').add(rules)).sort();
}

function list(root: string, folder: string, ignored: Ignore): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = folder + entry.name;
    if (!entry.isDirectory()) return ignored.ignores(path) ? [] : [path];
    return ignored.ignores(`${path}/`) ? [] : list(root, `${path}/`, ignored);
  });
}
