import {
  describedBy,
  foldersAbove,
  isOfDocument,
  isSame,
  typeOf,
  valueIn,
} from '@lockstep/config/internal';
import type { TypeChange } from '../diff/diff.ts';
import { printableText } from '../printable.ts';
import { type Entry, type FolderContent, isSameKind, typedValue } from './entries.ts';
import { reorderedSections } from './entry-order.ts';
import type { Folder } from './read-entries.ts';

/**
 * Returns the changes other than value bytes: types, order and file style.
 * @param withStyle false for an import, where the file itself shows the style.
 */
export function typeChangesOf(
  now: Folder,
  wanted: FolderContent,
  withStyle: boolean,
): TypeChange[] {
  const row = (name: string, how: string, keepsText = false): TypeChange => ({
    key: printableText(now.prefix + name),
    how,
    keepsText,
  });
  const types = [...wanted.entries.values()].flatMap((entry) => {
    const before = now.entries.get(entry.name);
    if (before === undefined || isSameKind(before.kind, entry.kind)) return [];
    const [old, recent] = [typedValue(before), typedValue(entry)];
    const [keepsText, keepsType] = [before.text === entry.text, typeOf(old) === typeOf(recent)];
    if (keepsText ? isSame(old, recent) : keepsType) return [];
    const how = keepsType ? 'YAML quoting changes' : `${typeOf(old)} to ${typeOf(recent)}`;
    return row(entry.name, how, keepsText);
  });
  const forms = [...new Set([...now.forms.keys(), ...wanted.forms.keys()])].flatMap((folder) => {
    const [was, is] = [now, wanted].map((one) => isDocument(now, one, folder));
    const differs = ({ name, text }: Entry): boolean =>
      name.startsWith(folder) &&
      wanted.entries.has(name) &&
      (name.includes('/', folder.length) || typeOf(valueIn(text)) !== 'text');
    if (!withStyle || was === is || ![...now.entries.values()].some(differs)) return [];
    const words = ['a flat list of strings', 'objects and numbers'];
    const [old, recent] = is ? words : words.reverse();
    return row(
      folder,
      `without --nested, the "files" command will write ${recent} instead of ${old}`,
    );
  });
  const orders = reorderedSections(now.entries, wanted.entries);
  return [...types, ...orders.map((section) => row(section, 'key order changes')), ...forms];
}

function isDocument({ around, prefix }: Folder, { forms }: FolderContent, folder: string): boolean {
  const own = foldersAbove(`${folder}.`).flatMap((one) => forms.get(one) ?? []);
  return own.some(({ isFlat }) => !isFlat) || isOfDocument(describedBy(around, prefix + folder));
}
