/**
 * Finds the kernel that GRUB will start, from the files that `grub-mkconfig` and `grub-set-default`
 * write.
 */

import { hasPath, textOf } from '../../system/host-files.ts';
import { type BootEntry, kernelOfPath, readBootEntries } from './boot-entries.ts';
import { parseVariables } from './grub-environment.ts';

interface MenuItem {
  /** The title and the ID, by which `default` may name the item. */
  readonly names: readonly string[];
  /** The items of a submenu. */
  readonly items: MenuItem[];
  kernel?: string | undefined;
}

export const configBytesMax = 4 * 1024 * 1024;

/**
 * Returns undefined if the host wasn't booted by GRUB, or the default entry has no kernel version.
 */
export async function grubKernel(root: string): Promise<string | undefined> {
  const commandLine = await textOf(root, '/proc/cmdline');
  if (commandLine !== '' && !commandLine.includes('BOOT_IMAGE=')) return undefined;
  const config = await readConfig(root);
  const environment =
    (await textOf(root, '/boot/grub/grubenv')) || (await textOf(root, '/boot/grub2/grubenv'));
  const variables = parseVariables(environment);
  const configured = defaultEntryOf(config).replace(
    /\$\{?(\w+)\}?/g,
    (_, name) => variables[name] ?? '',
  );
  let items = parseMenu(config, await readBootEntries(root));
  let item: MenuItem | undefined;
  for (const name of (variables.next_entry || configured).split('>')) {
    // GRUB starts the first entry if the default does not exist.
    item = itemNamed(items, name) ?? items[0];
    if (item === undefined || item.items.length === 0) break;
    items = item.items;
  }
  return (item?.items[0] ?? item)?.kernel;
}

/** Returns the kernel that an entry such as `1>2` starts; undefined if the menu lacks the entry. */
export function kernelOfEntry(config: string, entry: string): string | undefined {
  let item: MenuItem | undefined = { names: [], items: parseMenu(config, []) };
  for (const name of entry.split('>')) item = itemNamed(item?.items ?? [], name);
  return item?.kernel;
}

function itemNamed(items: readonly MenuItem[], name: string): MenuItem | undefined {
  return items.find(({ names }, at) => name === String(at) || names.includes(name));
}

/**
 * Returns the name of the menu entry that starts a kernel, as `saved_entry` takes it; undefined if
 * the menu has none.
 */
export function entryOf(config: string, kernel: string): string | undefined {
  // Match only entries whose name includes the kernel version. The menu's generic first entry boots
  // whichever kernel is the newest.
  const pathsIn = (items: readonly MenuItem[]): string[] =>
    items.flatMap((item) => {
      const name = item.names.at(-1) ?? '';
      if (item.items.length > 0) return pathsIn(item.items).map((inner) => `${name}>${inner}`);
      return item.kernel === kernel && name.includes(kernel) ? [name] : [];
    });
  return pathsIn(parseMenu(config, []))[0];
}

export async function readConfig(root: string): Promise<string> {
  // RHEL 8 keeps `grub.cfg` on the EFI partition, with a symlink to it in `/etc`.
  const ofEfi = (await hasPath(root, '/sys/firmware/efi')) ? ['/etc/grub2-efi.cfg'] : [];
  for (const path of [...ofEfi, '/boot/grub/grub.cfg', '/boot/grub2/grub.cfg']) {
    const text = await textOf(root, path, configBytesMax);
    if (text !== '') return text;
  }
  return '';
}

/**
 * Returns the value of `default` for a normal boot. The file's header sets it first, unless there
 * is a `next_entry`. Later assignments override it, except conditional ones, which handle failed
 * boots.
 */
export function defaultEntryOf(config: string): string {
  let value: string | undefined;
  let depth = 0;
  for (const line of config.split('\n')) {
    const [command, ...words] = wordsOf(line);
    if (command === 'if' && words.at(-1) !== 'fi') depth++;
    if (command === 'fi') depth--;
    const [, assigned] = /^default=(.*)/.exec((command === 'set' ? words[0] : command) ?? '') ?? [];
    if (assigned === undefined || assigned.includes('next_entry')) continue;
    if (value === undefined || depth === 0) value = assigned;
  }
  return value ?? '0';
}

function parseMenu(config: string, bootEntries: readonly BootEntry[]): MenuItem[] {
  const menu: MenuItem = { names: [], items: [] };
  // The stack of open `{ }` blocks, including function bodies, with the innermost last.
  const open = [menu];
  for (const line of config.split('\n')) {
    const [command = '', ...words] = wordsOf(line);
    const inner = open.at(-1) ?? menu;
    if (words.at(-1) === '{') {
      const idAt = words.findIndex((word) => word === '--id' || word === '$menuentry_id_option');
      const names = words.filter((_, at) => at === 0 || at === idAt + 1);
      const item: MenuItem = { names, items: [] };
      if (command === 'menuentry' || command === 'submenu') inner.items.push(item);
      open.push(item);
    } else if (command === '}') open.pop();
    else if (command === 'blscfg')
      inner.items.push(...bootEntries.map(({ names, kernel }) => ({ names, kernel, items: [] })));
    else if (/^linux(?:16|efi)?$/.test(command)) inner.kernel ??= kernelOfPath(words[0] ?? '');
  }
  return menu.items;
}

/** Splits a line of GRUB's script into words, and removes their quotes. */
function wordsOf(line: string): string[] {
  const words = line.match(/(?:'[^']*'|"[^"]*"|\\.|[^\s'"\\;])+/g) ?? [];
  return words.map((word) => word.replace(/'([^']*)'|"([^"]*)"|\\(.)/g, '$1$2$3'));
}
