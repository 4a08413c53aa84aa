import type { Client } from '@lockstep/client';
import { bytesOfText, compareBytes } from '../bytes.ts';
import type { Comparison, Target, TargetPair } from '../differences/difference.ts';
import { valueBytesMax } from '../differences/guarded-write.ts';
import { textOf } from '../printable.ts';
import { DocumentError, type DocumentFormat, shapeName } from './document.ts';
import { joinedShape, type Values } from './document-keys.ts';
import { readDocument } from './read-document.ts';

export { decode as textOfFile } from './text.ts';

/** The content of a JSON, YAML or `.env` file as keys below a prefix. */
export class DocumentFile {
  readonly hasComments: boolean;
  readonly #prefix: string;
  readonly #values: Values;

  private constructor(prefix: string, values: Values, hasComments: boolean) {
    this.#prefix = prefix;
    this.#values = values;
    this.hasComments = hasComments;
  }

  /** @throws DocumentError that names the line that cannot be imported. */
  static async read(
    bytes: Uint8Array,
    format: DocumentFormat,
    prefix: string,
  ): Promise<DocumentFile> {
    const { values, hasComments } = await readDocument(bytes, format);
    for (const [name, value] of values) {
      const most = valueBytesMax(bytesOfText(prefix + name));
      const size = bytesOfText(value).length;
      if (size <= most) continue;
      throw new DocumentError(`the value of ${name} has ${size} bytes; a value can have ${most}`);
    }
    return new DocumentFile(prefix, values, hasComments);
  }

  /** True if a value has the form `${NAME}`, which some readers of files replace by another value. */
  get hasReferences(): boolean {
    return [...this.#values.values()].some((value) => /\$\{\w+\}/.test(value));
  }

  get isEmpty(): boolean {
    return [...this.#values.keys()].every((name) => name === shapeName);
  }

  /** @param deletes whether keys below the prefix that the file does not have are deleted. */
  comparison(client: Pick<Client, 'get'>, deletes: boolean): Comparison {
    return {
      selectors: [{ prefix: this.#prefix }],
      target: this.#target(client, !deletes),
      includes: ({ type }) => deletes || type !== 'delete',
    };
  }

  /** @param staysWithOthers whether other keys below the prefix stay. They keep their place in the document. */
  #target(client: Pick<Client, 'get'>, staysWithOthers: boolean): Target {
    const values = new Map(this.#values);
    const prefix = this.#prefix;
    const added = values.get(shapeName);
    return {
      async *pairs(): AsyncGenerator<TargetPair, void, undefined> {
        if (staysWithOthers && added !== undefined) {
          const known = await client.get(prefix + shapeName);
          if (known !== undefined) values.set(shapeName, joinedShape(known.value, added));
        }
        const pairs = [...values].map(([name, value]) => ({
          key: bytesOfText(prefix + name),
          value: bytesOfText(value),
        }));
        yield* pairs.sort((left, right) => compareBytes(left.key, right.key));
      },
      async values(keys) {
        return keys.map((key) => {
          const value = values.get((textOf(key) ?? '').slice(prefix.length));
          return value === undefined ? undefined : bytesOfText(value);
        });
      },
    };
  }
}
