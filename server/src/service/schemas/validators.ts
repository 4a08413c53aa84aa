import { createContext, Script } from 'node:vm';
import { arrayFromBytes, TableError, textFromBytes } from '@lockstep/client/protocol';
import { Schema, SchemaError } from '@lockstep/editing/schema';
import { schemaKeyStart, takesSchema } from '../../core/schema-keys.ts';
import type { Folder } from './outcome.ts';

const compiledMax = 100;
/** Below the election timeout. A pattern can take years for a short text. */
const validationMsMax = 500;
const callWork = new Script('work()');

/** Checks keys against their schemas, and keeps the compiled schemas. */
export class Validators {
  readonly #compiled = new Map<string, Schema>();
  readonly #context = createContext({});

  /** @throws TableError `schema_violation`. */
  check(folder: Folder): void {
    try {
      this.#check(folder);
    } catch (error) {
      throw error instanceof SchemaError
        ? new TableError('schema_violation', error.message)
        : error;
    }
  }

  #check({ prefix: prefixBytes, schema: text, values }: Folder): void {
    const prefix = textFromBytes(prefixBytes);
    if (prefix === undefined || !takesSchema(prefix)) {
      throw new SchemaError(
        `the key of a schema is ${schemaKeyStart} and a prefix that ends with "/"`,
      );
    }
    const schema = this.#compiled.get(text) ?? new Schema(arrayFromBytes(text), prefix);
    if (this.#compiled.size >= compiledMax) this.#compiled.clear();
    this.#compiled.set(text, schema);
    const pairs = values && [...values].map(([key, value]) => ({ key, value }));
    this.#inTime(() => schema.check(prefix, pairs), prefix);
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
