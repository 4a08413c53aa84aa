import { textOf } from './host-files.ts';

/** Returns the fields of `/etc/os-release`, without their quotes. */
export async function osRelease(root: string): Promise<Partial<Record<string, string>>> {
  const fields = (await textOf(root, '/etc/os-release')).matchAll(/^(\w+)=(["']?)(.*)\2\s*$/gm);
  return Object.fromEntries([...fields].map(([, name, , value]) => [name, value]));
}
