import { type Client, DeniedError, type KeyValue } from '@lockstep/client';
import { noLease, schemaKeyStart } from '@lockstep/client/internal/protocol';
import { bytesOfText, compareBytes } from '../bytes.ts';
import { byName, type FolderContent } from '../entries/entries.ts';
import { mergeEntries } from '../entries/entry-order.ts';
import {
  type Folder,
  readEntries,
  requireKnownTypes,
  settingsAmong,
  shapesAt,
} from '../entries/read-entries.ts';
import { writeEntries } from '../entries/write-entries.ts';
import { printable, printableText } from '../printable.ts';
import { type Comparison, type Range, withValues } from './diff.ts';
import { StoredKeys, type StoredPair } from './stored-keys.ts';
import { mayWrite } from './transactions.ts';

export interface CopyRequest {
  /** `from` and `to` are prefixes, or single keys if `exact` is set. They must not overlap. */
  readonly from: string;
  readonly to: string;
  readonly exact: boolean;
  /** Whether to delete the source keys, which turns the copy into a rename. */
  readonly renames: boolean;
  /** Delete the keys of `to` that `from` does not have. */
  readonly deletes: boolean;
  /** Called with a message for each item that is skipped. */
  note(sentence: string): void;
}

/**
 * Compares the current keys with the result of a copy or rename, which preserves value types and
 * folder schemas.
 */
export async function copyComparison(client: Client, request: CopyRequest): Promise<Comparison> {
  const { from, to, exact, renames, deletes, note } = request;
  if (exact && to.endsWith('/') && !from.endsWith('/')) {
    const inside = to + from.slice(from.lastIndexOf('/') + 1);
    throw new Error(
      printableText(`nothing was written: "${to}" is a folder; for a key inside it, use ${inside}`),
    );
  }
  const selectorOf = (key: string): Range => (exact ? { key } : { prefix: key });
  const { count, header } = await client.range(selectorOf(to), { countOnly: true });
  const { revision } = header;
  const start = bytesOfText(from);
  const isSource = (key: Uint8Array): boolean =>
    renames && compareBytes(start, exact ? key : key.subarray(0, start.length)) === 0;
  const source = new StoredKeys(client, {
    selector: selectorOf(from),
    revision,
    moved: { from, to },
  });
  const comparison: Comparison<StoredPair> = {
    selectors: (renames ? [from, to] : [to]).map(selectorOf),
    revision,
    ignoresForm: true,
    target: source,
    includes: ({ type, current, target }) => {
      if (type === 'delete')
        return current.lease === noLease && (deletes || isSource(current.keyBytes));
      // Skip leased keys. The copy would have no lease, so it would never be deleted.
      if (target.lease !== noLease) {
        const name = printableText(from) + printable(target.key.subarray(bytesOfText(to).length));
        if (exact)
          throw new Error(
            `nothing was written: ${name} has a lease, so it belongs to a running process`,
          );
        note(`skipped ${name} because it has a lease`);
        return false;
      }
      if (current === undefined || current.lease === noLease) return true;
      throw new Error(
        `${printable(target.key)} belongs to a running process; choose another name, or stop that process`,
      );
    },
  };
  const folderAt = async (selector: Range): Promise<Folder> => {
    const pairs = new StoredKeys(client, { selector, revision }).pairs();
    return readEntries(selector, await settingsAmong(pairs, selector), shapesAt(client, revision));
  };
  const [origin, now] = [await folderAt(selectorOf(from)), await folderAt(selectorOf(to))];
  if (deletes && origin.entries.size === 0) {
    // Throws if the source has no keys.
    await source.pairs().next();
    throw new Error(
      `${printableText(from)} has no values, so all keys under ${printableText(to)} would be deleted`,
    );
  }
  requireKnownTypes(origin, origin.entries.values());
  const wanted = { ...contentAfterCopy(origin, now, request), origin };
  const schemas = exact ? new Map() : await schemaWritesFor(client, request, count === 0);
  return withValues(await writeEntries(client, comparison, now, wanted), schemas);
}

/** Returns the content of the target after a copy. */
function contentAfterCopy(
  origin: Folder,
  now: Folder,
  { to, exact, deletes }: CopyRequest,
): FolderContent {
  if (exact) {
    const name = to.slice(now.prefix.length);
    const renamed = [...origin.entries.values()].map((one) => ({ ...one, name, path: [name] }));
    return { entries: mergeEntries(now.entries, byName(renamed)), forms: now.forms };
  }
  const brought = new Map(origin.forms);
  if (origin.form !== undefined) brought.set('', origin.form);
  if (deletes) return { entries: origin.entries, forms: brought };
  const forms = new Map(now.forms);
  for (const [folder, form] of brought) {
    const old = forms.get(folder) ?? form;
    const plainNames = [...new Set([...form.plainNames, ...old.plainNames])];
    forms.set(folder, { indent: form.indent, plainNames, isFlat: form.isFlat && old.isFlat });
  }
  return { entries: mergeEntries(now.entries, origin.entries), forms };
}

/**
 * Returns the schema keys to write (or delete, if undefined) so that schemas follow the folder.
 * Schemas aren't copied to a target that already has keys, because those may not match.
 */
async function schemaWritesFor(
  client: Client,
  { from, to, renames, note }: CopyRequest,
  isNew: boolean,
): Promise<Map<string, string | undefined>> {
  const schemasOf = async (folder: string): Promise<readonly KeyValue[]> =>
    client.range({ prefix: schemaKeyStart + folder }).then(
      ({ kvs }) => kvs,
      (error: unknown) => {
        if (!(error instanceof DeniedError)) throw error;
        if (folder === from && isNew)
          note(
            `any schema for ${printableText(from)} will not be applied to ${printableText(to)} because you do not have permission to read it`,
          );
        return [];
      },
    );
  const schemas = await schemasOf(from);
  const present = new Set((schemas.length === 0 ? [] : await schemasOf(to)).map(({ key }) => key));
  const values = new Map<string, string | undefined>();
  for (const { key, value } of schemas) {
    const target = schemaKeyStart + to + key.slice(schemaKeyStart.length + from.length);
    if (present.has(target)) continue;
    const keys = renames ? [target, key] : [target];
    const [folder, other] = [key, target].map((one) =>
      printableText(one.slice(schemaKeyStart.length)),
    );
    if (!isNew)
      note(
        `the schema for ${folder} will not be applied to ${other} because the target already has keys`,
      );
    else if (!(await mayWrite(client, keys.map(bytesOfText))))
      note(
        `the schema for ${folder} will not be applied to ${other} because you do not have permission to write it`,
      );
    else for (const one of keys) values.set(one, one === target ? value : undefined);
  }
  return values;
}
