/** Reads and corrects the shapes in the store, so that a value keeps its type in whichever folder it is read. */

import { type Client, DeniedError } from '@lockstep/client';
import {
  addNames,
  changedKinds,
  type DocumentValue,
  deniedAmong,
  describedBy,
  describedFolder,
  emptyShape,
  foldersAbove,
  isAlwaysText,
  isOfDocument,
  isSame,
  joined,
  jsonText,
  type Kind,
  kindsIn,
  nested,
  type Shape,
  shapeName,
  shapeOf,
  shapeText,
  typeOf,
  unknownKind,
  valueIn,
} from '@lockstep/client/internal';
import { bytesFromArray, noLease } from '@lockstep/client/protocol';
import { bytesOfText } from '../bytes.ts';
import { printable, printableText, textOf } from '../printable.ts';
import {
  type Compared,
  isOfShape,
  keyIn,
  type Retyped,
  type Shown,
  type TargetPair,
} from './difference.ts';
import { mayWrite } from './guarded-write.ts';

/** By their folders. */
export type Shapes = Map<string, Shape>;

/** Returns the value of a key, now or at an earlier moment. */
export type ReadKey = (key: string) => Promise<Uint8Array | undefined>;

export function currentKey(client: Pick<Client, 'get'>, revision = 0): ReadKey {
  return async (key) => (await client.get(key, { revision }))?.valueBytes;
}

/** Returns the shapes of the folders above a key or a folder, as far as the user may read them. */
export async function shapesAbove(read: ReadKey, key: string): Promise<Shapes> {
  const found = foldersAbove(key).map(async (folder) => {
    const value = await read(folder + shapeName).catch((error: unknown) => {
      if (!(error instanceof DeniedError)) throw error;
      return undefined;
    });
    const shape = value && shapeOf(textOf(value));
    return shape === undefined ? [] : [[folder, shape] as const];
  });
  return new Map((await Promise.all(found)).flat());
}

/** Returns the keys of the shapes above a key or a folder that the user may not read, except that of the root. */
export function hiddenShapesAbove(client: Client, key: string): Promise<string[]> {
  const folders = foldersAbove(key).slice(1);
  return deniedAmong(
    client,
    folders.map((folder) => folder + shapeName),
  );
}

/** Returns a warning for values whose type no shape knows, if the user may not read a shape above one of these keys or folders. */
export async function doubtOfWrite(
  client: Client,
  keys: readonly string[],
): Promise<string | undefined> {
  const [hidden] = (await Promise.all(keys.map((key) => hiddenShapesAbove(client, key)))).flatMap(
    (one) => one.slice(-1),
  );
  return (
    hidden &&
    `text may become a number or a boolean, or the reverse, because this user may not read ${printableText(hidden)}: grant the right to read that key`
  );
}

/** Returns the folders above `home` whose shapes the user may read, but not write. */
export async function fixedAbove(
  client: Client,
  shapes: Shapes,
  home: string,
): Promise<Set<string>> {
  const fixed = new Set<string>();
  for (const folder of foldersAbove(home))
    if (shapes.has(folder) && !(await mayWrite(client, [bytesOfText(folder + shapeName)])))
      fixed.add(folder);
  return fixed;
}

export async function outerShape(read: ReadKey, prefix: string): Promise<Shape | undefined> {
  return describedBy(await shapesAbove(read, prefix), prefix);
}

/** Returns the shapes among pairs. */
export async function shapesAmong(pairs: AsyncIterable<TargetPair>): Promise<Shapes> {
  const shapes: Shapes = new Map();
  for await (const { key, value } of pairs) {
    const folder = describedFolder(textOf(key) ?? '');
    const shape = folder === undefined ? undefined : shapeOf(textOf(value));
    if (folder !== undefined && shape !== undefined) shapes.set(folder, shape);
  }
  return shapes;
}

/** The shapes that a user cannot correct. The shape of the user's own folder then overrides them. */
interface OutOfReach {
  /** The folders of those that the user may read. */
  readonly fixed?: ReadonlySet<string>;
  readonly hasHidden?: boolean;
}

/** Finds the kinds of keys in the shapes of their folders, and corrects these. */
export class Kinds {
  readonly #shapes: Shapes;
  readonly #kinds = new Map<string, Map<string, Kind>>();
  /** The folders whose kinds have changed, with the names that their shapes lack. */
  readonly #changed = new Map<string, Map<string, DocumentValue>>();

  readonly #outOfReach: OutOfReach;
  readonly #overriding = new Set<string>();

  constructor(shapes: Shapes, outOfReach: OutOfReach = {}) {
    this.#outOfReach = outOfReach;
    this.#shapes = shapes;
    for (const [folder, shape] of shapes) this.#kinds.set(folder, kindsIn(shape));
  }

  /** Returns the kind as an export of `home` has it: its own shape and those within come before those above. */
  of(key: string, home: string): Kind | undefined {
    const folders = this.#knowing(key);
    const within = folders.filter((one) => one.startsWith(home));
    const chosen = within.length > 0 ? within : folders;
    const folder = chosen.findLast((one) => this.#shapes.get(one)?.overrides) ?? chosen[0];
    return folder === undefined
      ? undefined
      : this.#kinds.get(folder)?.get(key.slice(folder.length));
  }

  /** Makes each shape read a key as with this kind. If none knows the key, the nearest learns it, or a new one at `home`. */
  keep(key: string, text: string, kind: Kind | undefined, home: string): void {
    const isRight = (other: Kind | undefined): boolean =>
      other === kind || isSame(valueIn(text, other), valueIn(text, kind));
    const { fixed, hasHidden = false } = this.#outOfReach;
    const add = (folder: string): void =>
      void addNames(this.#set(folder, key, kind), nested(key.slice(folder.length), kind ?? '0'));
    const knowing = this.#knowing(key);
    const wrong = knowing.filter(
      (folder) => !isRight(this.#kinds.get(folder)?.get(key.slice(folder.length))),
    );
    for (const folder of wrong) if (!fixed?.has(folder)) this.#set(folder, key, kind);
    if (
      wrong.some((folder) => fixed?.has(folder)) ||
      (hasHidden && kind !== undefined && !isAlwaysText(text))
    ) {
      this.#overriding.add(home);
      add(home);
    } else if (knowing.length === 0 && !isRight(undefined)) {
      add(
        foldersAbove(`${key}.`).findLast((one) => this.#shapes.has(one) && !fixed?.has(one)) ??
          home,
      );
    }
  }

  /** Frees the names of keys that do not exist, so that a value can take the place of an object, or the reverse. */
  forget(isGone: (key: string) => boolean): void {
    for (const [folder, kinds] of this.#kinds)
      for (const path of kinds.keys()) if (isGone(folder + path)) kinds.delete(path);
  }

  /** Gives shapes the names back that they had for keys, if one contains "/", and would otherwise become two. */
  restoreNames(earlier: Shapes, keys: ReadonlySet<string>): void {
    for (const [folder, shape] of earlier) {
      const isLacking = (path: string): boolean =>
        keys.has(folder + path) && this.#kinds.get(folder)?.has(path) === false;
      const names = changedKinds(shape.names, (path, kind) => (isLacking(path) ? kind : undefined));
      if (!jsonText(names).includes('/')) continue;
      let added = new Map<string, DocumentValue>();
      for (const [path, kind] of kindsIn({ names })) added = this.#set(folder, folder + path, kind);
      addNames(added, names);
    }
  }

  /** Returns the new values of the shapes that {@link keep} has corrected, by their keys. */
  corrected(): Map<string, string> {
    const texts = [...this.#changed].map(([folder, added]) => {
      const shape = this.#shapes.get(folder) ?? { ...emptyShape, isFlat: true };
      const names = changedKinds(
        shape.names,
        (path, kind) =>
          this.#kinds.get(folder)?.get(path) ?? (kind === unknownKind ? kind : undefined),
      );
      return [
        folder + shapeName,
        shapeText({
          ...shape,
          overrides: shape.overrides || this.#overriding.has(folder),
          names: addNames(new Map(names), added),
        }),
      ] as const;
    });
    return new Map(texts);
  }

  #set(folder: string, key: string, kind: Kind = '0'): Map<string, DocumentValue> {
    this.#kinds.get(folder)?.set(key.slice(folder.length), kind);
    const added = this.#changed.get(folder) ?? new Map();
    this.#changed.set(folder, added);
    return added;
  }

  #knowing(key: string): string[] {
    if (this.#kinds.size === 0) return [];
    // The dot makes a key that ends with "/" part of that folder.
    return foldersAbove(`${key}.`).filter((folder) =>
      this.#kinds.get(folder)?.has(key.slice(folder.length)),
    );
  }
}

/** Returns the keys that get another type through the differences of shapes. */
export async function retypedBy(
  client: Client,
  shown: Shown,
  { revision, kept }: Compared,
): Promise<Retyped[]> {
  const { ofShapes, texts } = shown;
  const read = currentKey(client, revision);
  const textsOf = async (key: string): Promise<readonly [string, string]> => {
    const text = texts.has(key) ? '' : (textOf((await read(key)) ?? new Uint8Array()) ?? '');
    return texts.get(key) ?? [text, text];
  };
  const retyped = new Map<string, Retyped>();
  for (const difference of kept.size + texts.size === 0 ? [] : ofShapes) {
    const prefix = describedFolder(textOf(keyIn(difference)) ?? '') ?? '';
    const outer = await outerShape(read, prefix);
    const [before, after] = [difference.current?.valueBytes, difference.target?.value].map(
      (value) => kindsIn(joined(outer, (value && shapeOf(textOf(value))) ?? emptyShape)),
    );
    const paths = new Set([...(before?.keys() ?? []), ...(after?.keys() ?? [])]);
    const doubtful = [...paths].filter(
      (path) =>
        jsonText(before?.get(path) ?? '0') !== jsonText(after?.get(path) ?? '0') &&
        (texts.has(prefix + path) || kept.has(bytesFromArray(bytesOfText(prefix + path)))),
    );
    for (let at = 0; at < doubtful.length; at += readTogether) {
      const some = doubtful.slice(at, at + readTogether);
      const all = await Promise.all(some.map((path) => textsOf(prefix + path)));
      for (const [index, path] of some.entries()) {
        const [oldText = '', text = ''] = all[index] ?? [];
        const [old, recent] = [
          valueIn(oldText, before?.get(path)),
          valueIn(text, after?.get(path)),
        ];
        const keepsText = oldText === text;
        const keepsType = typeOf(old) === typeOf(recent);
        if (keepsText ? isSame(old, recent) : keepsType) continue;
        const how = keepsType ? 'other quotes in YAML' : `${typeOf(old)} to ${typeOf(recent)}`;
        retyped.set(prefix + path, { key: printable(bytesOfText(prefix + path)), how, keepsText });
      }
    }
  }
  return [...retyped.values(), ...(await reshapedBy(client, shown, revision))];
}

/**
 * Returns the folders that become a document or cease to be one, if `lockstep files` then writes their other keys differently.
 */
async function reshapedBy(
  client: Client,
  { ofShapes, changes }: Shown,
  revision: number,
): Promise<Retyped[]> {
  const deleted = new Set(
    changes.flatMap(({ type, key }) => (type === 'delete' ? [bytesFromArray(key)] : [])),
  );
  const differsAsDocument = async (prefix: string): Promise<boolean> => {
    for await (const { keyBytes, valueBytes, lease } of client.scan({ prefix }, { revision })) {
      if (
        lease !== noLease ||
        deleted.has(bytesFromArray(keyBytes)) ||
        isOfShape({ key: keyBytes })
      )
        continue;
      const [name, text] = [textOf(keyBytes)?.slice(prefix.length), textOf(valueBytes) ?? ''];
      if (name?.includes('/') || typeOf(valueIn(text)) !== 'text') return true;
    }
    return false;
  };
  const reshaped: Retyped[] = [];
  for (const difference of ofShapes) {
    const [was, is] = [difference.current?.valueBytes, difference.target?.value].map((value) =>
      isOfDocument(value && shapeOf(textOf(value))),
    );
    if (was === is) continue;
    const prefix = describedFolder(textOf(keyIn(difference)) ?? '') ?? '';
    if (isOfDocument(await outerShape(currentKey(client, revision), prefix))) continue;
    if ((await deniedAmong(client, [{ prefix }])).length > 0) continue;
    if (!(await differsAsDocument(prefix))) continue;
    const forms = ['a flat list of strings', 'objects and numbers'];
    const [old, recent] = is ? forms : forms.reverse();
    const how = `without --nested, the command "files" will write ${recent} instead of ${old}`;
    reshaped.push({ key: printable(bytesOfText(prefix)), how, keepsText: false });
  }
  return reshaped;
}

const readTogether = 100;
