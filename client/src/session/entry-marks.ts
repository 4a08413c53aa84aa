/**
 * A *mark* is a key that says something about a queue entry's owner, and shares its lease. Rewriting
 * the entry instead would break a writer's guard, and a candidate's value belongs to the user.
 *
 * A mark is stored below its entry's queue, so the same permission covers it. A candidate's is below
 * its record instead, because etcd's observers take any key in the queue for a leader. It is named
 * like a mutex's entry, so every version hides it from spaces, and none takes it for a candidate.
 */

/** `blocked`: the owner's event loop is blocked. `failed`: a leader's task has failed. */
export type MarkType = 'blocked' | 'failed';

/** The JSON value of a `blocked` mark. */
export interface BlockRecord {
  /** When the block began, by the wall clock of the blocked process. */
  readonly since: number;
  /** Whether a `maxMs` in that process has yet to run out, which makes the block an expected one. */
  readonly isWithinMaxMs: boolean;
}

const entryKey = /^(.*\/)([\da-f]+)\.([a-z]+)-([\w-]+)$/s;
const markKey = /^(.*\/)\.lockstep-(blocked|failed)-([a-z]+)\/([\da-f]+)\.mutex-([\w-]+)$/s;

const recordsFolder = '.candidates/';

function isCandidacy(kind: string): boolean {
  return kind === 'election' || kind === 'job';
}

/** Returns the prefix of the marks for the entries of one kind in a queue. */
export function marksPrefix(type: MarkType, queue: string, kind: string): string {
  const folder = isCandidacy(kind) ? queue.slice(0, -1) + recordsFolder : queue;
  return `${folder}.lockstep-${type}-${kind}/`;
}

export function markKeyOf(type: MarkType, entry: string): string {
  const [, queue = '', lease, kind = '', id] = entryKey.exec(entry) ?? [];
  return `${marksPrefix(type, queue, kind)}${lease}.mutex-${id}`;
}

/** Returns undefined if the key is not a mark. */
export function parseMarkKey(
  key: unknown,
): { readonly type: MarkType; readonly entry: string } | undefined {
  if (typeof key !== 'string' || !key.includes('/.lockstep-')) return undefined;
  const [, folder = '', type, kind = '', lease, id] = markKey.exec(key) ?? [];
  if (type === undefined) return undefined;
  const queue = isCandidacy(kind) ? `${folder.slice(0, -recordsFolder.length)}/` : folder;
  return { type: type as MarkType, entry: `${queue}${lease}.${kind}-${id}` };
}
