import { type Client, DeniedError } from '@lockstep/client';
import {
  type ByteString,
  bytesFromArray,
  describedFolder,
  schemaKeyStart,
  textFromBytes,
} from '@lockstep/client/internal/protocol';
import { type Plan, readNewValues, readSchemas, readScope, shortList } from '@lockstep/editing';
import {
  newWorker,
  type SchemaRequest,
  type SchemaResponse,
  type SchemaScope,
} from '../editor/schema-check.ts';
import { typesFrom } from '../values/value-types.ts';
import { isAmbiguousString } from '../values/value-view.ts';

export interface ImportCheck {
  /** The schema violations that the import would cause. */
  readonly objections: readonly string[];
  /** The added keys whose value is a string, although it looks like another type. */
  readonly strings: ReadonlySet<ByteString>;
}

type NewValues = ReadonlyMap<ByteString, ByteString | undefined>;

/**
 * Finds what the differences of an import don't show.
 * @throws Error if its file omits a required map that has entries. To the members, this looks like
 * the deletion of the map's last entry.
 */
export async function checkImport(
  client: Client,
  plan: Plan,
  signal: AbortSignal,
): Promise<ImportCheck> {
  const values = await readNewValues(plan.changes, plan);
  const imported: NewValues = new Map(
    plan.changes.map(({ key }, at) => [
      bytesFromArray(key),
      values[at] && bytesFromArray(values[at]),
    ]),
  );
  const scopes = await changedScopes(client, plan, [...imported.keys()]);
  const verdict = scopes.length === 0 ? undefined : await validate(scopes, imported, signal);
  const losesKeys = ({ folder }: SchemaScope): boolean =>
    [...imported].some(([key, value]) => value === undefined && key.startsWith(folder));
  if (verdict === undefined && scopes.some(losesKeys))
    throw new Error('the schema could not be checked; reload the page');
  if (verdict?.omissions.length)
    throw new Error(`schema validation failed: ${shortList(verdict.omissions, '; ')}`);
  return { objections: verdict?.problems ?? [], strings: ambiguousStrings(plan, imported) };
}

function ambiguousStrings({ changes }: Plan, imported: NewValues): Set<ByteString> {
  const textOf = (bytes: ByteString | undefined): string => (bytes && textFromBytes(bytes)) ?? '';
  const typeOf = typesFrom(
    [...imported].flatMap(([key, value]) => {
      const folder = describedFolder(textOf(key));
      return folder === undefined ? [] : [[folder, textOf(value)] as const];
    }),
  );
  const added = changes.flatMap(({ type, key }) => (type === 'add' ? bytesFromArray(key) : []));
  return new Set(
    added.filter((key) => {
      const wireValue = textOf(imported.get(key));
      return isAmbiguousString({ wireValue }, typeOf(textOf(key), wireValue));
    }),
  );
}

/** Resolves with undefined if the worker cannot be loaded, as after a failover. */
function validate(
  scopes: readonly SchemaScope[],
  imported: NewValues,
  signal: AbortSignal,
): Promise<SchemaResponse | undefined> {
  signal.throwIfAborted();
  const worker = newWorker();
  return new Promise<SchemaResponse | undefined>((resolve, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason));
    worker.onerror = () => resolve(undefined);
    worker.onmessage = ({ data }: MessageEvent<SchemaResponse>) => resolve(data);
    worker.postMessage({ id: 0, scopes, imported } satisfies SchemaRequest);
  }).finally(() => worker.terminate());
}

async function changedScopes(
  client: Client,
  plan: Plan,
  changed: readonly ByteString[],
): Promise<SchemaScope[]> {
  const scopes: SchemaScope[] = [];
  for (const { keyBytes, valueBytes } of (await readSchemas(client, plan.comparison)).schemas) {
    const folder = bytesFromArray(keyBytes).slice(schemaKeyStart.length) as ByteString;
    if (!folder.endsWith('/') || !changed.some((key) => key.startsWith(folder))) continue;
    try {
      const values = await readScope(client, folder);
      scopes.push({ folder, schema: bytesFromArray(valueBytes), values });
    } catch (error) {
      if (!(error instanceof DeniedError)) throw error;
    }
  }
  return scopes;
}
