import { isTombstone, type KeyValue } from '../model.ts';

/**
 * The index entry of a key: its versions since the compaction point, oldest first. Most keys have a
 * single version, which needs no array.
 *
 *   put a=1 (rev 2), put a=2 (rev 4), delete a (rev 7), put a=3 (rev 9)
 *
 *   versions  [ rev 2 v1 ][ rev 4 v2 ][ rev 7 tombstone ][ rev 9 v1 ]
 *   at(3) = rev 2   at(8) = rev 7, so the key does not exist
 */
export type Versions = KeyValue | KeyValue[];

/**
 * Arrays up to this length are copied at their exact size, because spare capacity would waste
 * memory: most keys have few versions.
 */
const exactCopyMax = 8;

export function latestOf(versions: Versions): KeyValue {
  return Array.isArray(versions) ? (versions[versions.length - 1] as KeyValue) : versions;
}

export function oldestOf(versions: Versions): KeyValue {
  return Array.isArray(versions) ? (versions[0] as KeyValue) : versions;
}

export function countOf(versions: Versions): number {
  return Array.isArray(versions) ? versions.length : 1;
}

/** Appends a version, in place if the array is long. Reads of earlier revisions ignore it. */
export function appendVersion(versions: Versions, next: KeyValue): Versions {
  if (!Array.isArray(versions)) return [versions, next];
  const { length } = versions;
  if (length < exactCopyMax) {
    const copy = new Array<KeyValue>(length + 1);
    for (let at = 0; at < length; at++) copy[at] = versions[at] as KeyValue;
    copy[length] = next;
    return copy;
  }
  versions.push(next);
  return versions;
}

/** Returns the number of versions up to `revision`. */
export function countAt(versions: readonly KeyValue[], revision: number): number {
  let low = 0;
  let high = versions.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((versions[middle] as KeyValue).modRevision <= revision) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the first revision from `revision` on that changed the key, or Infinity. */
export function firstChangeFrom(versions: Versions, revision: number): number {
  if (latestOf(versions).modRevision < revision) return Number.POSITIVE_INFINITY;
  const first = Array.isArray(versions) ? versions[countAt(versions, revision - 1)] : versions;
  return (first as KeyValue).modRevision;
}

/** Returns the key's version at `revision`, or undefined if the key didn't exist then. */
export function liveAt(versions: Versions, revision: number): KeyValue | undefined {
  const version = versionAt(versions, revision);
  return version === undefined || isTombstone(version) ? undefined : version;
}

function versionAt(versions: Versions, revision: number): KeyValue | undefined {
  if (Array.isArray(versions)) return versions[countAt(versions, revision) - 1];
  return versions.modRevision <= revision ? versions : undefined;
}

/**
 * Returns the versions that remain after a compaction at `revision`: the version visible at
 * `revision`, unless it is a tombstone, and all newer versions. Calls `dropped` for each removed
 * version. Returns undefined if no version remains.
 */
export function compactVersions(
  versions: Versions,
  revision: number,
  dropped: (version: KeyValue) => void,
): Versions | undefined {
  if (!Array.isArray(versions)) {
    if (versions.modRevision > revision || !isTombstone(versions)) return versions;
    dropped(versions);
    return undefined;
  }
  const { length } = versions;
  let keepFrom = Math.max(0, countAt(versions, revision) - 1);
  const oldest = versions[keepFrom] as KeyValue;
  if (isTombstone(oldest) && oldest.modRevision <= revision) keepFrom++;
  if (keepFrom === 0) return versions;
  for (let at = 0; at < keepFrom; at++) dropped(versions[at] as KeyValue);
  if (keepFrom === length) return undefined;
  return keepFrom === length - 1 ? versions[keepFrom] : versions.slice(keepFrom);
}
