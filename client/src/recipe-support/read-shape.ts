import type { ResultOf } from '@lockstep/client/protocol';
import { isUnsupported } from '../admin/key-history.ts';
import type { Client } from '../core/client.ts';
import { wireOf } from '../core/client-internals.ts';

/**
 * Reads the part of a folder's shape that describes keys the user may read. Returns undefined if
 * the store is etcd, or the member is older than 1.5.
 * @param moment a time or a revision; 0 for the current revision.
 */
export async function readVisibleShape(
  client: Client,
  folder: string,
  moment: number | Date = 0,
): Promise<ResultOf<'kv.shape'> | undefined> {
  const when =
    moment instanceof Date
      ? { time: Math.max(1, Math.floor(moment.getTime() / 1000)) }
      : { revision: moment };
  try {
    return await wireOf(client).requests.call('kv.shape', { folder, ...when });
  } catch (error) {
    if (isUnsupported(error)) return undefined;
    throw error;
  }
}
