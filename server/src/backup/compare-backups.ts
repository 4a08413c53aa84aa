/**
 * Determines whether one backup contains all the writes of another, reading only the start of each.
 */
import { createReadStream } from 'node:fs';
import { SeenEpochs } from '@lockstep/client/internal/protocol';
import { epochsMax } from '../core/cluster/store-lineage.ts';
import type { History } from '../core/model.ts';
import { Machine } from '../core/state-machine.ts';
import { MachineRestorer } from '../core/state-restorer.ts';
import { BackupDecoder } from '../storage/snapshots/backup-decoder.ts';

export interface Lineage {
  readonly clusterId: string;
  readonly revision: number;
  readonly history: History;
}

/**
 * How many chunks to read from the start of a backup, enough to include the history ID and recent
 * terms.
 */
const chunksToRead = 5;

/**
 * Reads a backup's cluster ID, revision and history. Returns undefined if the start of the file is
 * damaged.
 */
export async function lineageOf(
  file: string,
  pieces: AsyncIterable<Uint8Array> = createReadStream(file),
): Promise<Lineage | undefined> {
  const machine = new Machine();
  const restorer = new MachineRestorer(machine);
  let chunks = 0;
  const decoder = new BackupDecoder(file, (chunk) => {
    if (chunks++ < chunksToRead) restorer.push(chunk);
  });
  try {
    for await (const piece of pieces) {
      decoder.push(piece);
      if (chunks >= chunksToRead) break;
    }
  } catch {
    // Ignore the error, because the chunks decoded so far may be enough.
  }
  const [{ header }, { revision }] = [decoder, restorer];
  if (header === undefined || revision === undefined) return undefined;
  return { clusterId: header.clusterId, revision, history: machine.history };
}

/**
 * - `continues`: the newer backup contains all the writes of the older one.
 * - `distant`: nothing contradicts that, but they are too many elections apart to prove it.
 * - `setBack`: the store was rolled back and lost writes that the older backup contains.
 * - `foreign`: the backups come from different stores.
 */
export type Relation = 'continues' | 'distant' | 'setBack' | 'foreign';

export function relationOf(newer: Lineage, older: Lineage): Relation {
  const { id, epochs } = older.history;
  // Compare history IDs only if the older backup has one. A new cluster starts without it.
  if (newer.clusterId !== older.clusterId || (id !== '' && id !== newer.history.id))
    return 'foreign';
  if (newer.revision < older.revision) return 'setBack';
  const seen = new SeenEpochs();
  seen.continueWith(epochs);
  seen.revision = older.revision;
  const later = newer.history.epochs;
  if (seen.continueWith(later)) return 'continues';
  const beginsAfter = later.every(({ revision }) => revision > older.revision);
  return later.length === epochsMax && beginsAfter ? 'distant' : 'setBack';
}

/**
 * Returns the backups of the stores that the newer one was restored from. A member that loses its
 * data founds an empty store with the same cluster ID, so if the backups show several stores with
 * one ID, the restore may have come from the empty one, and none of them is returned.
 */
export function ancestorsAmong(newer: Lineage, backups: readonly Lineage[]): Lineage[] {
  return newer.history.formerClusterIds.flatMap((clusterId) => {
    const found = backups.filter((one) => one.clusterId === clusterId);
    const stores = new Set(found.map(({ history }) => history.id));
    return stores.size > 1 ? [] : found;
  });
}
