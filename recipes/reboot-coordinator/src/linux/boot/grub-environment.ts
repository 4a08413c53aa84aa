/**
 * GRUB's environment block: a file of fixed size, whose blocks GRUB itself overwrites during a
 * boot.
 */
import { open, readFile } from 'node:fs/promises';

export type GrubVariables = Readonly<Record<string, string | undefined>>;

export const environmentPath = '/boot/grub/grubenv';

const header = '# GRUB Environment Block\n';

/** @throws Error if the file is missing or isn't a GRUB environment block. */
export async function readEnvironment(path: string): Promise<GrubVariables> {
  const text = await readFile(path, 'latin1');
  if (!text.startsWith(header))
    throw new Error(`${path} is corrupt; run "grub-editenv ${path} create"`);
  return parseVariables(text);
}

export function parseVariables(text: string): GrubVariables {
  return Object.fromEntries(
    Array.from(text.matchAll(/^(\w+)=(.*)$/gm), ([, name, value]) => [name, value]),
  );
}

/**
 * Sets variables and removes those that are undefined. Writes in place, as GRUB does, because
 * `grub-editenv` truncates the file first and GRUB doesn't replay the file system journal after a
 * power failure.
 * @throws Error if the block is full or cannot be written.
 */
export async function changeEnvironment(path: string, change: GrubVariables): Promise<void> {
  const was = await readEnvironment(path);
  if (Object.entries(change).every(([name, value]) => (was[name] || undefined) === value)) return;
  const file = await open(path, 'r+');
  try {
    const text = await file.readFile('latin1');
    const isKept = (line: string): boolean =>
      !Object.hasOwn(change, line.slice(0, line.indexOf('=')));
    const kept = text.slice(0, text.lastIndexOf('\n')).split('\n').filter(isKept);
    const added = Object.entries(change).flatMap(([name, value]) =>
      value ? [`${name}=${value}`] : [],
    );
    const next = `${[...kept, ...added].join('\n')}\n`.padEnd(text.length, '#');
    if (next.length > text.length) throw new Error(`${path} is full`);
    await file.write(next, 0, 'latin1');
    await file.sync();
  } finally {
    await file.close();
  }
}
