/** Tells whether one backup has all writes of another, from the first bytes of both. */
import { createReadStream } from 'node:fs';
import { SeenEpochs } from '@lockstep/client/protocol';
import { epochsMax } from '../core/cluster/history.ts';
import { Machine } from '../core/machine.ts';
import { MachineRestorer } from '../core/machine-restorer.ts';
import type { History } from '../core/model.ts';
import { BackupDecoder } from '../storage/snapshots/backup-decoder.ts';

export interface Lineage {
  readonly clusterId: string;
  readonly revision: number;
  readonly history: History;
}

/** The history is in one of the first chunks of a state. */
const firstChunks = 5;

/** Returns undefined if the start of the file is damaged. */
export async function lineageOf(
  file: string,
  pieces: AsyncIterable<Uint8Array> = createReadStream(file),
): Promise<Lineage | undefined> {
  const machine = new Machine();
  const restorer = new MachineRestorer(machine);
  let chunks = 0;
  const decoder = new BackupDecoder(file, (chunk) => {
    if (chunks++ < firstChunks) restorer.push(chunk);
  });
  try {
    for await (const piece of pieces) {
      decoder.push(piece);
      if (chunks >= firstChunks) break;
    }
  } catch {
    // The start may be whole all the same.
  }
  const [{ header }, { revision }] = [decoder, restorer];
  if (header === undefined || revision === undefined) return undefined;
  return { clusterId: header.clusterId, revision, history: machine.history };
}

/**
 * - `continues`: the newer backup has all writes of the older one.
 * - `distant`: nothing contradicts that, but too many elections lie between them to prove it.
 * - `setBack`: the store has lost writes of the older backup.
 * - `foreign`: they are of different stores.
 */
export type Relation = 'continues' | 'distant' | 'setBack' | 'foreign';

export function relationOf(newer: Lineage, older: Lineage): Relation {
  const { id, epochs } = older.history;
  // A new cluster has no id at first.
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
