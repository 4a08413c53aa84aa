import { type Client, DeniedError, type KeyValue } from '@lockstep/client';
import {
  changedKinds,
  describedBy,
  describedFolder,
  foldersAbove,
  isAlwaysText,
  joined,
  type Shape,
  shapeName,
  shapeText,
} from '@lockstep/client/internal';
import { noLease, schemaKeyStart } from '@lockstep/client/protocol';
import { bytesOfText, compareBytes } from '../bytes.ts';
import { printable, printableText, textOf } from '../printable.ts';
import { type Comparison, isRecordAmong, type Range, withValues } from './difference.ts';
import { mayWrite } from './guarded-write.ts';
import { StoredKeys, type StoredPair } from './stored-keys.ts';
import {
  currentKey,
  doubtOfWrite,
  fixedAbove,
  hiddenShapesAbove,
  Kinds,
  retypedBy,
  type Shapes,
  shapesAbove,
  shapesAmong,
} from './stored-shapes.ts';

export interface CopyRequest {
  /** Prefixes, or keys if `exact` is set. They must not overlap. */
  readonly from: string;
  readonly to: string;
  readonly exact: boolean;
  /** Delete the keys of `from`. */
  readonly renames: boolean;
  /** Delete the keys of `to` that `from` does not have. */
  readonly deletes: boolean;
  /** Called with a sentence for each thing that is left out. */
  note(sentence: string): void;
}

/** Compares keys with what they are after a copy or a rename, in which values keep their types and a folder its schema. */
export async function copyComparison(client: Client, request: CopyRequest): Promise<Comparison> {
  const { from, to, exact, renames, deletes, note } = request;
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
    retypedBy,
    ignoresOrder: true,
    target: source,
    includes: ({ type, current, target }) => {
      if (type === 'delete')
        return current.lease === noLease && (deletes || isSource(current.keyBytes));
      // The key of a process would stay for ever without its lease.
      if (target.lease !== noLease)
        note(
          `left out ${printableText(from)}${printable(target.key.subarray(bytesOfText(to).length))}, because it has a lease`,
        );
      else if (current === undefined || current.lease === noLease) return true;
      else if (renames)
        throw new Error(
          `${printable(target.key)} belongs to a running process; choose another name`,
        );
      else note(`left out ${printable(target.key)}, because it has a lease`);
      return false;
    },
  };
  const shapes = await shapesAfter(client, request, { source, revision, selector: selectorOf(to) });
  const schemas = exact ? [] : await schemasAfter(client, request, count === 0);
  return withValues(comparison, new Map([...shapes, ...schemas]));
}

/** Returns the shapes that the target needs, by their keys. */
async function shapesAfter(
  client: Client,
  { from, to, exact, deletes, note }: CopyRequest,
  {
    source,
    revision,
    selector,
  }: { readonly source: StoredKeys; readonly revision: number; readonly selector: Range },
): Promise<Map<string, string>> {
  const read = currentKey(client, revision);
  const copied = new Set<string>();
  async function* notingKeys(): AsyncGenerator<StoredPair> {
    for await (const pair of source.pairs()) {
      if (pair.lease === noLease && !isRecordAmong([selector], pair))
        copied.add(textOf(pair.key) ?? '');
      yield pair;
    }
  }
  // These have the folders of the target.
  const moved = await shapesAmong(notingKeys());
  if (deletes && [...copied].every((key) => describedFolder(key) !== undefined))
    throw new Error(
      `${printableText(from)} has no values, so all keys of ${printableText(to)} would be deleted`,
    );
  const above = await shapesAbove(read, exact ? `${from}.` : from);
  const outer = exact ? undefined : describedBy(above, from);
  const own = moved.get(to);
  if (outer !== undefined) moved.set(to, own === undefined ? outer : joined(outer, own));
  const present =
    exact || deletes
      ? new Map()
      : await shapesAmong(new StoredKeys(client, { selector, revision }).pairs());
  const shapes: Shapes = new Map([...(await shapesAbove(read, exact ? `${to}.` : to)), ...present]);
  const texts = new Map<string, string>();
  for (const [folder, shape] of exact ? [] : moved) {
    // A shape also has the names of deleted keys, which may exist at the target.
    const names = changedKinds(shape.names, (path, kind) =>
      copied.has(folder + path) ? kind : undefined,
    );
    const next: Shape = joined(shapes.get(folder), { ...shape, names });
    shapes.set(folder, next);
    texts.set(folder + shapeName, shapeText(next));
  }
  const doubt = await doubtOfWrite(client, exact ? [`${from}.`, `${to}.`] : [from, to]);
  if (shapes.size === 0 && above.size === 0 && doubt === undefined) return texts;
  const home = exact ? (foldersAbove(`${to}.`).at(-1) ?? '') : to;
  const fixed = await fixedAbove(client, shapes, home);
  const hasHidden = (await hiddenShapesAbove(client, home)).length > 0;
  const [before, after] = [
    new Kinds(exact ? above : moved),
    new Kinds(shapes, { fixed, hasHidden }),
  ];
  let isInDoubt = false;
  for await (const pair of source.pairs()) {
    const [key, text] = [textOf(pair.key), textOf(pair.value)];
    if (
      key === undefined ||
      text === undefined ||
      !copied.has(key) ||
      describedFolder(key) !== undefined
    )
      continue;
    const kind = exact ? before.of(from, '') : before.of(key, to);
    isInDoubt ||= kind === undefined && !isAlwaysText(text);
    after.keep(key, text, kind, home);
  }
  if (isInDoubt && doubt !== undefined) note(doubt);
  return new Map([...texts, ...after.corrected()]);
}

/** Returns the schemas that move with a folder, by their keys. The keys that a target has already may need another one. */
async function schemasAfter(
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
            `if ${printableText(from)} has a schema, it is not set for ${printableText(to)}, because this user may not read it`,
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
      note(`the schema of ${folder} is not set for ${other}, because the target has keys already`);
    else if (!(await mayWrite(client, keys.map(bytesOfText))))
      note(`the schema of ${folder} is not set for ${other}, because you may not write it`);
    else for (const one of keys) values.set(one, one === target ? value : undefined);
  }
  return values;
}
