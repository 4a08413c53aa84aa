import type { Client } from '@lockstep/client';
import { noLease } from '@lockstep/client/internal/protocol';
import { DocumentError, isReserved, recordFilter, unknownKind } from '@lockstep/config/internal';
import { bytesOfText, compareBytes } from '../bytes.ts';
import type { Comparison } from '../diff/diff.ts';
import type { Entries } from '../entries/entries.ts';
import {
  folderOf,
  hiddenTypesWarning,
  readParentMetadata,
  shapesAt,
} from '../entries/read-entries.ts';
import { writeEntries } from '../entries/write-entries.ts';
import { printable, printableText, textOf } from '../printable.ts';
import { toEnvName } from './dotenv.ts';
import type { DocumentFormat } from './formats.ts';
import { planImport } from './plan-import.ts';
import { type FileContent, readDocument } from './read-document.ts';

export { QuotingError } from './quoting-error.ts';
export { fileBytesMax, readDocument } from './read-document.ts';
export { decode as textOfFile } from './text-encoding.ts';

/** What an import does with keys that its source lacks. Undefined until the user has chosen. */
export type OtherKeys = 'delete' | 'keep' | undefined;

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

  /** Warnings about content that is not stored, or that other parsers interpret differently. */
  get notes(): readonly string[] {
    return this.#content.notes;
  }

  get isEmpty(): boolean {
    return this.#content.value.size === 0;
  }

  /**
   * @param note called with a message for each key that cannot be deleted, and if types are hidden.
   * @throws DocumentError if a value cannot be stored as a key.
   */
  async comparison(
    client: Client,
    others: OtherKeys,
    note: (sentence: string) => void,
  ): Promise<Comparison> {
    const prefix = this.#prefix;
    const deletes = others === 'delete';
    const [values, ages] = [new Map<string, string>(), new Map<string, number>()];
    const leased = new Set<string>();
    const isRecord = recordFilter(prefix);
    const scan = client.scan({ prefix });
    for await (const { keyBytes, valueBytes, createRevision, lease } of scan) {
      const [key, text] = [textOf(keyBytes), textOf(valueBytes)];
      if (key === undefined || isRecord(key, text) || text === undefined || isReserved(key))
        continue;
      values.set(key, text);
      if (lease !== noLease) leased.add(key.slice(prefix.length));
      ages.set(key.slice(prefix.length), createRevision);
    }
    const { revision } = scan;
    const parents = await readParentMetadata({ prefix }, shapesAt(client, revision));
    const ageOf = (name: string): number => ages.get(name) ?? 0;
    const now = folderOf({ prefix }, values, parents, ageOf);
    const request = { content: this.#content, format: this.#format, deletes };
    const change = planImport(request, now, ageOf);
    const renamed =
      this.#format === 'env' ? findUpcasedName(change.imported, now.entries) : undefined;
    if (renamed !== undefined)
      throw new Error(
        printableText(
          `nothing was written: ${toEnvName(renamed)} would create a new key instead of updating ${prefix}${renamed}; to edit such keys in a file, export them as JSON or YAML`,
        ),
      );
    // An unchanged value keeps its stored type, which may differ from its type in the file.
    const warning = hiddenTypesWarning(
      now,
      (name) => change.imported.get(name)?.kind === unknownKind,
    );
    if (warning !== undefined && this.#format !== 'env') note(warning);
    const pairs = [...change.imported.values()].map(({ name, text }) => {
      if (isRecord(prefix + name, text))
        throw new DocumentError(
          `the key ${prefix}${name} is reserved for a job, a semaphore or a fleet`,
        );
      if (leased.has(name))
        throw new DocumentError(
          `the key ${prefix}${name} has a lease, so documents would omit it; delete it first`,
        );
      return { key: bytesOfText(prefix + name), value: bytesOfText(text) };
    });
    const nameOf = (key: Uint8Array): string | undefined => textOf(key)?.slice(prefix.length);
    const leftovers = others === undefined ? change.leftovers : [];
    const comparison: Comparison = {
      selectors: [{ prefix }],
      revision,
      isOfFile: true,
      leftovers: leftovers.filter((name) => !leased.has(name)).map((name) => prefix + name),
      target: {
        async *pairs() {
          yield* pairs.sort((left, right) => compareBytes(left.key, right.key));
        },
        values: async (keys) =>
          keys.map((key) => bytesOfText(change.imported.get(nameOf(key) ?? '')?.text ?? '')),
      },
      includes: ({ type, current }) => {
        if (type !== 'delete') return true;
        const name = nameOf(current.keyBytes);
        if (current.lease !== noLease || isReserved(prefix + name)) return false;
        if (
          name !== undefined &&
          textOf(current.valueBytes) !== undefined &&
          !change.unseen.has(name)
        )
          return now.entries.has(name) ? !change.entries.has(name) : deletes;
        if (deletes)
          note(
            `kept ${printable(current.keyBytes)}: it cannot be represented in a file with the other keys; delete it separately`,
          );
        return false;
      },
    };
    return writeEntries(client, comparison, now, change);
  }
}

/**
 * Finds a stored name that appears in the file only as a new variable, such as `db/host` as
 * DB_HOST. Names that differ only in case, such as `http_proxy` and `HTTP_PROXY`, are distinct
 * variables.
 */
function findUpcasedName(imported: Entries, stored: Entries): string | undefined {
  const isNew = (name: string): boolean => imported.has(name) && !stored.has(name);
  return [...stored.keys()].find(
    (name) => /\W/.test(name) && !imported.has(name) && isNew(toEnvName(name)),
  );
}
