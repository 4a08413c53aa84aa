import type { Client } from '@lockstep/client';
import {
  DocumentError,
  describedBy,
  describedFolder,
  documentOf,
  foldersAbove,
  isProgramRecord,
  isReserved,
  shapeName,
  shapeOf,
} from '@lockstep/client/internal';
import { noLease } from '@lockstep/client/protocol';
import { bytesOfText, compareBytes } from '../bytes.ts';
import { type Comparison, withValues } from '../differences/difference.ts';
import { mayWrite, valueBytesMax } from '../differences/guarded-write.ts';
import {
  currentKey,
  Kinds,
  retypedBy,
  type Shapes,
  shapesAbove,
} from '../differences/stored-shapes.ts';
import { listed, printable, printableText, textOf } from '../printable.ts';
import { changeTo, type DocumentChange } from './document-change.ts';
import type { DocumentFormat } from './formats.ts';
import { type FileContent, readDocument } from './read-document.ts';

export { fileBytesMax } from './read-document.ts';
export { decode as textOfFile } from './text.ts';

/** The content of a JSON, YAML or `.env` file as keys below a prefix. */
export class DocumentFile {
  readonly #prefix: string;
  readonly #content: FileContent;
  readonly #format: DocumentFormat;

  /** @throws DocumentError that names the line that cannot be imported. */
  constructor(bytes: Uint8Array, format: DocumentFormat, prefix: string) {
    this.#prefix = prefix;
    this.#content = readDocument(bytes, format);
    this.#format = format;
  }

  /** A sentence for each thing that is not stored, or that readers of the file take differently. */
  get notes(): readonly string[] {
    return this.#content.notes;
  }

  get isEmpty(): boolean {
    return this.#content.value.size === 0;
  }

  /**
   * @param deletes whether keys below the prefix that the file does not have are deleted.
   * @param note is called with a sentence for each of these keys that stays all the same.
   * @throws DocumentError if a value cannot be a key.
   */
  async comparison(
    client: Client,
    deletes: boolean,
    note: (sentence: string) => void,
  ): Promise<Comparison> {
    const prefix = this.#prefix;
    const { values, binary, revision } = await this.#readFolder(client, deletes);
    const above = await shapesAbove(currentKey(client, revision), prefix);
    const outerKeys = foldersAbove(prefix).map((folder) => bytesOfText(folder + shapeName));
    const isOuterFixed = !(await mayWrite(client, outerKeys));
    const change = changeTo(
      this.#content,
      this.#format,
      { values, outer: describedBy(above, prefix), isOuterFixed },
      deletes,
    );
    const pairs = [...change.values].map(([name, value]) => ({
      key: bytesOfText(prefix + name),
      value: bytesOfText(value),
    }));
    for (const { key, value } of pairs) {
      if (value.length <= valueBytesMax(key)) continue;
      const advice =
        textOf(key) === prefix + shapeName
          ? '; this key lists all names, so import the sections of the file one by one, each to its own folder'
          : '';
      throw new DocumentError(
        `the value of ${printable(key)} has ${value.length} bytes; a value can have ${valueBytesMax(key)}${advice}`,
      );
    }
    if (!deletes) {
      const after = new Map(
        [...values, ...change.values].filter(([name]) => !change.merged.has(name)),
      );
      const lost = documentOf(after).displaced.filter((name) => !change.unseen.has(name));
      if (lost.length > 0)
        note(
          `an export will have no place for ${listed(
            lost.map((name) => printableText(prefix + name)),
            ', ',
          )}, because a name is then both a value and a section: add --delete, or afterwards delete one of the two keys`,
        );
    }
    const folders = foldersOf([...change.values.keys(), ...change.unseen, ...binary]);
    const comparison: Comparison = {
      selectors: [{ prefix }],
      revision,
      retypedBy,
      target: {
        async *pairs() {
          yield* pairs.sort((left, right) => compareBytes(left.key, right.key));
        },
        values: async (keys) =>
          keys.map((key) =>
            bytesOfText(change.values.get(textOf(key)?.slice(prefix.length) ?? '') ?? ''),
          ),
      },
      includes: ({ type, current }) => {
        if (type === 'change' && current.lease !== noLease)
          note(`${printable(current.keyBytes)} keeps its lease, and is deleted when that ends`);
        if (type !== 'delete') return true;
        const name = textOf(current.keyBytes)?.slice(prefix.length);
        if (current.lease !== noLease || !(deletes || change.merged.has(name ?? '/'))) return false;
        const folder = name === undefined ? undefined : describedFolder(name);
        if (folder !== undefined) return !folders.has(folder) && change.values.has(shapeName);
        if (name !== undefined && isReserved(prefix + name)) return false;
        const isSeen = name !== undefined && !binary.has(name) && !change.unseen.has(name);
        if (!isSeen)
          note(
            `kept ${printable(current.keyBytes)}: no file can hold it beside the other keys; "lockstep del KEY" deletes it`,
          );
        return isSeen;
      },
    };
    const correctable: Shapes = isOuterFixed ? new Map() : above;
    for (const [name, text] of values) {
      const folder = describedFolder(name);
      const shape = folder ? shapeOf(text) : undefined;
      if (shape !== undefined && folders.has(folder ?? '')) correctable.set(prefix + folder, shape);
    }
    return withValues(comparison, otherShapes(new Kinds(correctable), change, prefix));
  }

  /** Reads the keys that matter. Names have no prefix. */
  async #readFolder(
    client: Client,
    deletes: boolean,
  ): Promise<{ values: Map<string, string>; binary: Set<string>; revision: number }> {
    const firstOf = (name: string): string | undefined => name.split('/', 1)[0];
    const firsts = new Set([...this.#content.value.keys()].map(firstOf));
    const [values, binary] = [new Map<string, string>(), new Set<string>()];
    const scan = client.scan({ prefix: this.#prefix });
    for await (const { keyBytes, valueBytes } of scan) {
      const [name, text] = [textOf(keyBytes)?.slice(this.#prefix.length), textOf(valueBytes)];
      if (name === undefined || !(deletes || name === shapeName || firsts.has(firstOf(name))))
        continue;
      if (isProgramRecord(this.#prefix + name, text, this.#prefix)) continue;
      if (text === undefined) binary.add(name);
      else values.set(name, text);
    }
    return { values, binary, revision: scan.revision ?? 0 };
  }
}

function foldersOf(names: readonly string[]): Set<string> {
  return new Set(names.flatMap((name) => foldersAbove(`${name}.`)));
}

/** Returns the shapes above and within the folder that would read a value of the file differently. */
function otherShapes(
  shapes: Kinds,
  { values, kinds }: DocumentChange,
  prefix: string,
): Map<string, string> {
  // Without a new shape, no type changes.
  if (!values.has(shapeName)) return new Map();
  for (const [name, kind] of kinds) {
    if (shapes.of(prefix + name, prefix) !== undefined)
      shapes.keep(prefix + name, values.get(name) ?? '', kind, prefix);
  }
  return shapes.corrected();
}
