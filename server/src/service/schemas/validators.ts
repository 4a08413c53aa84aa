import { setImmediate } from 'node:timers/promises';
import { createContext, Script } from 'node:vm';
import { arrayFromBytes, TableError, textFromBytes } from '@lockstep/client/protocol';
import { Schema, SchemaError } from '@lockstep/editing/schema';
import { schemaKeyStart, takesSchema } from '../../core/schema-keys.ts';
import type { Folder } from './outcome.ts';

/** The length of all schemas that stay compiled. Each counts as a kibibyte more. */
const compiledBytesMax = 4 * 1024 * 1024;
/** Below the election timeout. A pattern can take years for a short text. */
const validationMsMax = 500;
const callWork = new Script('work()');

/** Checks keys against their schemas, and keeps the compiled schemas. */
export class Validators {
  readonly #compiled = new Map<string, Schema>();
  #compiledBytes = 0;
  readonly #context = createContext({});

  /** @throws TableError (rejects) `schema_violation`. */
  async check(folders: AsyncIterable<Folder>): Promise<void> {
    let isFirst = true;
    for await (const folder of folders) {
      // Lets other requests run.
      if (!isFirst) await setImmediate();
      isFirst = false;
      try {
        this.#check(folder);
      } catch (error) {
        throw error instanceof SchemaError
          ? new TableError('schema_violation', error.message)
          : error;
      }
    }
  }

  #check({ prefix: prefixBytes, schema: text, values }: Folder): void {
    const prefix = textFromBytes(prefixBytes);
    if (prefix === undefined || !takesSchema(prefix)) {
      throw new SchemaError(
        `the key of a schema is ${schemaKeyStart} and a prefix that ends with "/", of at most 1,024 bytes`,
      );
    }
    const schema = this.#compiled.get(text) ?? this.#compile(text, prefix);
    const pairs = values && [...values].map(([key, value]) => ({ key, value }));
    this.#inTime(() => schema.check(prefix, pairs), prefix);
  }

  #compile(text: Folder['schema'], prefix: string): Schema {
    const schema = new Schema(arrayFromBytes(text), prefix);
    if (this.#compiledBytes > compiledBytesMax) {
      this.#compiled.clear();
      this.#compiledBytes = 0;
    }
    this.#compiled.set(text, schema);
    this.#compiledBytes += text.length + 1024;
    return schema;
  }

  /** Runs a function, and interrupts it after the limit of time. @throws SchemaError */
  #inTime(work: () => void, prefix: string): void {
    this.#context.work = work;
    try {
      callWork.runInContext(this.#context, { timeout: validationMsMax });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
      throw new SchemaError(
        `the check of ${prefix} took longer than ${validationMsMax} ms: simplify the patterns of its schema`,
      );
    } finally {
      this.#context.work = undefined;
    }
  }
}
