/** Makes `console.log` show the documented fields of results, including those that copies lack. */

import { KeyValue } from '../kv/key-value.ts';
import { Entry } from '../space/space-keys.ts';
import { WatchEvent } from '../watch/watch.ts';

const metadata = ['createRevision', 'modRevision', 'version', 'lease'] as const;

export function printDocumentedFields(): void {
  printAs(KeyValue, (kv) => ({
    ...contentOf(kv),
    ...pick(kv, [...metadata, 'writtenAt', 'author']),
  }));
  printAs(WatchEvent, (event) => ({
    type: event.type,
    ...contentOf(event.kv),
    ...pick(event, ['revision', 'isInitial', 'kv', 'prevKv']),
  }));
  printAs(Entry, (entry) => pick(entry, ['key', 'value', ...metadata]));
}

function printAs<Result extends object>(
  type: { readonly prototype: Result; readonly name: string },
  fieldsOf: (result: Result) => object,
): void {
  // Node labels an object with the name of its class.
  const View = Object.defineProperty(class {}, 'name', { value: type.name });
  Object.defineProperty(type.prototype, Symbol.for('nodejs.util.inspect.custom'), {
    value(this: Result): object {
      return Object.assign(new View(), fieldsOf(this));
    },
  });
}

function contentOf(kv: KeyValue): object {
  return pick(kv, [
    typeof kv.wireKey === 'string' ? 'key' : 'keyBytes',
    typeof kv.wireValue === 'string' ? 'value' : 'valueBytes',
  ]);
}

function pick<Result>(result: Result, names: readonly (keyof Result & string)[]): object {
  const fields: Record<string, unknown> = {};
  for (const name of names) {
    try {
      if (result[name] !== undefined) fields[name] = result[name];
    } catch (error) {
      fields[name] = `<${error}>`;
    }
  }
  return fields;
}
