import { mergeSpans, spanAt, spanOf } from '../key-spans.ts';
import { type Events, emptyBytes, isTombstone, type TxnOperation } from '../model.ts';
import { latestOf } from '../mvcc/key-history.ts';
import type { MvccStore } from '../mvcc/store.ts';
import {
  allOperations,
  canHaveSchema,
  prefixesToCheck,
  schemaKeyStart,
  schemaKeys,
  schemaPrefixOf,
  validationRanges,
} from '../schema-keys.ts';
import type { Command, Envelope } from './command.ts';

/**
 * Rejects a write under a prefix with a schema unless the service has validated it against the
 * current keys. The validator does not run in the state machine: its result could differ between
 * builds, and a slow pattern would block every member on every log replay.
 */
export class SchemaGuard {
  readonly #store: MvccStore;
  /** The prefixes that have a schema; undefined when they must be read from the keys again. */
  #prefixes: readonly string[] | undefined;

  constructor(store: MvccStore) {
    this.#store = store;
  }

  /**
   * Invalidates the cached prefixes if a schema changed. Must be called with each command's writes.
   */
  written(events: Events): void {
    for (let at = 0; at < events.length; at++) {
      if (events.at(at)?.key.startsWith(schemaKeyStart)) this.#prefixes = undefined;
    }
  }

  needsCheck({ command, checkedRevision }: Envelope): boolean {
    this.#prefixes ??= this.#readPrefixes();
    if (this.#prefixes.length === 0 && !putsSchema(command)) return false;
    const operations = operationsOf(command);
    const prefixes = prefixesToCheck(operations, this.#prefixes);
    if (prefixes.size === 0) return false;
    const { events, compactRevision } = this.#store;
    if (checkedRevision === 0 || checkedRevision < compactRevision) return true;
    // Revalidate if anything that validation read has changed since. That includes the keys in a
    // transaction's conditions, which decide which writes run.
    const compares = operations.flatMap(({ type, request }) =>
      type === 'txn' ? request.compares : [],
    );
    const read = mergeSpans(
      [schemaKeys, ...[...prefixes].flatMap(validationRanges), ...compares].map(spanOf),
    );
    for (let at = events.positionOf(checkedRevision + 1); at < events.length; at++) {
      if (spanAt(read, events.at(at).key) !== undefined) return true;
    }
    return false;
  }

  #readPrefixes(): readonly string[] {
    const schemaPrefixes: string[] = [];
    this.#store.walk(schemaKeys, emptyBytes, this.#store.revision, (versions, key) => {
      const prefix = schemaPrefixOf(key) ?? '';
      if (!isTombstone(latestOf(versions)) && canHaveSchema(prefix)) schemaPrefixes.push(prefix);
      return false;
    });
    return schemaPrefixes;
  }
}

/** Returns true if the command puts a schema key. Runs on every write, so it avoids allocations. */
function putsSchema(write: Command): boolean {
  if (write.type === 'put') return write.key.startsWith(schemaKeyStart);
  return (
    write.type === 'txn' && (write.success.some(isSchemaPut) || write.failure.some(isSchemaPut))
  );
}

function isSchemaPut({ type, request }: TxnOperation): boolean {
  if (type === 'txn') return putsSchema({ type, ...request });
  return type === 'put' && request.key.startsWith(schemaKeyStart);
}

function operationsOf(command: Command): TxnOperation[] {
  const { type } = command;
  if (type === 'txn') return [{ type, request: command }, ...allOperations(command)];
  if (type === 'put') return [{ type, request: command }];
  return type === 'deleteRange' ? [{ type, request: command }] : [];
}
