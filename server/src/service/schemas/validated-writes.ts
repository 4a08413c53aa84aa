import {
  type ByteString,
  bytesFromText,
  limits,
  RequestError,
} from '@lockstep/client/internal/protocol';
import { rangeMessage } from '../../core/messages/requests.ts';
import {
  allOperations,
  canHaveSchema,
  folderRange,
  prefixesToCheck,
  schemaKeys,
  schemaPrefixOf,
} from '../../core/schema-keys.ts';
import type { RequestOf, Store, StoreMethod, TxnOperation } from '../../store.ts';
import type { Caller } from '../caller.ts';
import { checkPut } from './check-put.ts';
import { FolderQueue, overloadError } from './folder-queue.ts';
import { type AsyncSchemaValidator, checkJob, type SchemaJob } from './validate-folder.ts';
import { previewWrite } from './write-preview.ts';

/** Writes that may await validation per member. A folder's first write gets a higher limit. */
const waitingMax = 1_000;
/** A validated write that is older than this isn't proposed, because its client has given up. */
const checkedMsMax = 10_000;
/** Limit of attempts while other members write the same keys. */
const attemptsMax = 16;

const writeTypes: { readonly [Name in StoreMethod]?: TxnOperation['type'] } = {
  'kv.put': 'put',
  'kv.deleteRange': 'deleteRange',
  'kv.txn': 'txn',
};

export function needsSchemaCheck(error: unknown): boolean {
  return error instanceof RequestError && error.code === 'schema_check_old';
}

/**
 * Runs writes that the state machine rejected because they need a check against a schema or an
 * imported document. This way other writes pay nothing, and a member that has not yet applied a new
 * schema or import cannot skip it.
 */
export class ValidatedWrites {
  readonly #store: Store;
  readonly #monotonicMs: () => number;
  #validator: AsyncSchemaValidator | undefined;
  /** The queue of each outermost folder that has pending writes. */
  readonly #queues = new Map<string, FolderQueue>();
  /** The latest folder lookup. Lookups are chained, so that writes stay in order. */
  #lastLookup: Promise<unknown> = Promise.resolve();
  #waiting = 0;

  /** @param validator by default, checks block this thread, which suits a virtual clock. */
  constructor(
    store: Store,
    monotonicMs: () => number,
    validator: AsyncSchemaValidator | undefined,
  ) {
    this.#store = store;
    this.#monotonicMs = monotonicMs;
    this.#validator = validator;
  }

  /**
   * Checks a write against the present keys, and proposes it with their revision.
   * @throws RequestError (rejects) `schema_violation`, `document_conflict`, and the errors of `propose`.
   */
  async run<Name extends StoreMethod, Reply>(
    name: Name,
    request: RequestOf<Name>,
    caller: Caller,
    propose: (checkedRevision: number) => Promise<Reply>,
  ): Promise<Reply> {
    // The cast is safe: only puts, deletes and transactions fail with `schema_check_old`.
    const write = { type: writeTypes[name], request } as TxnOperation;
    const sinceMs = this.#monotonicMs();
    const lookup = this.#lastLookup.then(() => outermostFolder(this.#store, write));
    this.#lastLookup = lookup.catch(() => {});
    const folder = await lookup;
    const queue = this.#queues.get(folder) ?? new FolderQueue(this.#monotonicMs);
    if (this.#waiting >= waitingMax + (queue.isBusy ? 0 : limits.schemasMax))
      throw new RequestError('too_many_requests');
    const proposeInTime = (revision: number): Promise<Reply> => {
      if (this.#monotonicMs() - sinceMs > checkedMsMax) throw overloadError();
      return propose(revision);
    };
    this.#queues.set(folder, queue);
    this.#waiting++;
    try {
      return await queue.run(sinceMs, () => this.#runNow(write, caller, proposeInTime));
    } finally {
      this.#waiting--;
      if (this.#queues.get(folder)?.isBusy === false) this.#queues.delete(folder);
    }
  }

  async #runNow<Reply>(
    write: TxnOperation,
    caller: Caller,
    propose: (checkedRevision: number) => Promise<Reply>,
  ): Promise<Reply> {
    for (let triesLeft = attemptsMax; ; triesLeft--) {
      const { revision, folders, hasSchema } = await previewWrite(this.#store, write);
      if (write.type === 'put') await checkPut(this.#store, write.request, caller, hasSchema);
      for await (const job of folders) {
        this.#validator ??= new (await import('./schema-validator.ts')).SchemaValidator();
        await checkJob(this.#validator, job, visibleTo(caller, job));
      }
      try {
        return await propose(revision);
      } catch (error) {
        if (!needsSchemaCheck(error) || triesLeft <= 1) throw error;
      }
    }
  }
}

/**
 * Returns the prefix to queue a write under: the first, in sort order, whose schema may apply to
 * it.
 */
async function outermostFolder(store: Store, write: TxnOperation): Promise<string> {
  const request = rangeMessage.of({ ...schemaKeys, keysOnly: true });
  const { kvs } = await store.run('kv.range', request, { serializable: true });
  const schemaPrefixes = kvs.map(({ key }) => schemaPrefixOf(key) ?? '').filter(canHaveSchema);
  const operations = write.type === 'txn' ? [...allOperations(write.request)] : [write];
  return [...prefixesToCheck(operations, schemaPrefixes)].sort()[0] ?? '';
}

/** Errors may mention only keys that the caller may read or is writing. */
function visibleTo({ permits }: Caller, { written }: SchemaJob): (subject: string) => boolean {
  return (subject) => {
    const key = bytesFromText(subject) as ByteString;
    if (permits === undefined || written.get(key) !== undefined) return true;
    const range = key.endsWith('/') ? folderRange(key) : { key, rangeEnd: '' as ByteString };
    return permits({ action: 'read', range });
  };
}
