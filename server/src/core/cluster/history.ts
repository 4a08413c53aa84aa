import type { History } from '../model.ts';

export const newHistory: History = { id: '', formerClusterIds: [], epochs: [] };

/** Limits the size of heartbeats, which contain the list. */
const formerClustersMax = 8;

/** Returns the history of a new cluster with the state of the cluster `clusterId`; '' if its id is unknown. */
export function restoredHistory(clusterId: string, { formerClusterIds }: History): History {
  const former = new Set([clusterId, ...formerClusterIds]);
  former.delete('');
  return { id: '', formerClusterIds: [...former].slice(0, formerClustersMax), epochs: [] };
}

/** A client that has missed more elections begins anew. */
export const epochsMax = 32;

/** Returns the history after an entry of a term has begun. @param revision the one that the next write gets. */
export function withTerm(history: History, term: number, revision: number): History {
  if (history.epochs.at(-1)?.term === term) return history;
  return { ...history, epochs: [...history.epochs.slice(1 - epochsMax), { term, revision }] };
}
