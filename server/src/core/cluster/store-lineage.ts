import type { History } from '../model.ts';

export const newHistory: History = { id: '', formerClusterIds: [], epochs: [] };

/** How many former cluster IDs are kept. Heartbeats carry the list, so it must stay small. */
const formerClustersMax = 8;

/** Returns the history for a cluster restored from cluster `clusterId` ('' if unknown). */
export function restoredHistory(clusterId: string, { formerClusterIds }: History): History {
  const former = new Set([clusterId, ...formerClusterIds]);
  former.delete('');
  return { id: '', formerClusterIds: [...former].slice(0, formerClustersMax), epochs: [] };
}

/**
 * How many recent terms are kept. A client that has missed more elections must resync from scratch.
 */
export const epochsMax = 32;

/**
 * Returns the history with the start of `term` recorded.
 * @param revision the revision of the next write.
 */
export function withTerm(history: History, term: number, revision: number): History {
  if (history.epochs.at(-1)?.term === term) return history;
  return { ...history, epochs: [...history.epochs.slice(1 - epochsMax), { term, revision }] };
}
