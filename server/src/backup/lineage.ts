/** Tells whether one backup has all writes of another, from the first bytes of both. */
import { createReadStream } from 'node:fs';
import { SeenEpochs } from '@lockstep/client/protocol';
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
export async function lineageOf(file: string): Promise<Lineage | undefined> {
  const machine = new Machine();
  const restorer = new MachineRestorer(machine);
  let chunks = 0;
  const decoder = new BackupDecoder(file, (chunk) => {
    if (chunks++ < firstChunks) restorer.push(chunk);
  });
  try {
    for await (const piece of createReadStream(file)) {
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

/** Returns false if the store was replaced or set back in between, or if that cannot be told. */
export function continues(newer: Lineage, older: Lineage): boolean {
  const { id, epochs } = older.history;
  if (newer.clusterId !== older.clusterId || newer.revision < older.revision) return false;
  // A new cluster has no id at first.
  if (id !== '' && id !== newer.history.id) return false;
  const seen = new SeenEpochs();
  seen.continueWith(epochs);
  seen.revision = older.revision;
  return seen.continueWith(newer.history.epochs);
}
