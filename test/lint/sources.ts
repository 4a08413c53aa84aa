import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { projectFiles } from '../runner/tree.ts';

export const root = fileURLToPath(new URL('../..', import.meta.url));

export const files = projectFiles(root);

export function read(file: string): string {
  return readFileSync(join(root, file), 'utf8');
}

export function shippedSources(): Map<string, string> {
  const shipped = files.filter(
    (file) =>
      /^(client|server|cli|console|recipes|examples)\//.test(file) &&
      /\.[cm]?[jt]sx?$/.test(file) &&
      !file.endsWith('.test.ts') &&
      !file.endsWith('/import-rules.ts') &&
      !file.includes('/test/'),
  );
  return new Map(shipped.map((file) => [file, read(file)]));
}
