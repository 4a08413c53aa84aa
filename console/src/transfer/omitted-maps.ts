import { type Client, DeniedError } from '@lockstep/client';
import {
  type ByteString,
  bytesFromArray,
  schemaKeyStart,
} from '@lockstep/client/internal/protocol';
import { type Plan, readNewValues, readSchemas, readScope } from '@lockstep/editing';
import {
  newWorker,
  type SchemaRequest,
  type SchemaResponse,
  type SchemaScope,
} from '../editor/schema-check.ts';

/**
 * Describes each required map that an import would empty because its file omits the map. Members
 * check everything else, but to them this looks like the deletion of the map's last entry.
 */
export async function omittedMaps(
  client: Client,
  plan: Plan,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const scopes = await scopesLosingKeys(client, plan);
  if (scopes.length === 0) return [];
  const values = await readNewValues(plan.changes, plan);
  const imported = new Map(
    plan.changes.map(({ key }, at) => [
      bytesFromArray(key),
      values[at] && bytesFromArray(values[at]),
    ]),
  );
  signal.throwIfAborted();
  const worker = newWorker();
  return new Promise<readonly string[]>((resolve, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason));
    worker.onerror = () => reject(new Error('the schema could not be checked; reload the page'));
    worker.onmessage = ({ data }: MessageEvent<SchemaResponse>) => resolve(data.problems);
    worker.postMessage({ id: 0, scopes, imported } satisfies SchemaRequest);
  }).finally(() => worker.terminate());
}

async function scopesLosingKeys(client: Client, plan: Plan): Promise<SchemaScope[]> {
  const deleted = plan.changes.flatMap(({ type, key }) =>
    type === 'delete' ? bytesFromArray(key) : [],
  );
  if (deleted.length === 0) return [];
  const scopes: SchemaScope[] = [];
  for (const { keyBytes, valueBytes } of (await readSchemas(client, plan.comparison)).schemas) {
    const folder = bytesFromArray(keyBytes).slice(schemaKeyStart.length) as ByteString;
    if (!folder.endsWith('/') || !deleted.some((key) => key.startsWith(folder))) continue;
    try {
      const values = await readScope(client, folder);
      scopes.push({ folder, schema: bytesFromArray(valueBytes), values });
    } catch (error) {
      if (!(error instanceof DeniedError)) throw error;
    }
  }
  return scopes;
}
