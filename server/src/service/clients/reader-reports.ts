import {
  bytesFromText,
  prefixEnd,
  RequestError,
  type WatchReportParams,
} from '@lockstep/client/internal/protocol';
import type { KeyRange } from '../../store.ts';
import type { ClientConnection } from './client-connection.ts';

/** The estimated memory of all reports on a member. */
const bytesMax = 32 * 1024 * 1024;
const rejectedKeysMax = 10;
const keyLengthMax = 1_024;
const staleReasons = ['denied', 'unavailable', 'data-lost', 'invalid'];

/** Returns the range that a watch of the folder has. */
export function rangeOfFolder(folder: string): KeyRange {
  const prefix = bytesFromText(folder);
  if (prefix === undefined) throw new RequestError('invalid_params', 'a folder must be valid text');
  return { key: prefix || '\0', rangeEnd: prefixEnd(prefix) } as KeyRange;
}

/** The latest report of each `LiveDocument` that is connected to this member [W-110]. */
export class ReaderReports {
  readonly #reports = new Map<ClientConnection, Map<number, WatchReportParams>>();
  /** The connections with a report that didn't fit. */
  readonly #overflowed = new Set<ClientConnection>();
  #bytes = 0;

  get isComplete(): boolean {
    return this.#overflowed.size === 0;
  }

  /**
   * A watch on each folder proves the permission to read it, also on a gateway. A reader that loses
   * the permission may still say so.
   * @throws RequestError `invalid_params` if the connection doesn't watch a new reader's folders.
   */
  add(connection: ClientConnection, given: WatchReportParams): void {
    const reports = this.#reports.get(connection) ?? new Map<number, WatchReportParams>();
    const old = reports.get(given.readerId);
    if (given.staleReason === 'closed') {
      if (old !== undefined) this.#bytes -= bytesOf(old);
      reports.delete(given.readerId);
      return;
    }
    if (old === undefined) requireWatches(connection, given.folders);
    const report: WatchReportParams = {
      readerId: given.readerId,
      folders: old?.folders ?? given.folders,
      revision: given.revision,
      seenRevision: given.seenRevision,
      staleReason: staleReasons.find((reason) => reason === given.staleReason),
      rejectedKeys: given.rejectedKeys
        ?.filter((key) => key.length <= keyLengthMax)
        .slice(0, rejectedKeysMax),
    };
    const bytes = this.#bytes + bytesOf(report) - (old === undefined ? 0 : bytesOf(old));
    if (bytes > bytesMax) {
      this.#overflowed.add(connection);
      return;
    }
    this.#bytes = bytes;
    this.#reports.set(connection, reports.set(report.readerId, report));
  }

  forget(connection: ClientConnection): void {
    for (const report of this.#reports.get(connection)?.values() ?? [])
      this.#bytes -= bytesOf(report);
    this.#reports.delete(connection);
    this.#overflowed.delete(connection);
  }

  *all(): Generator<readonly [ClientConnection, WatchReportParams]> {
    for (const [connection, reports] of this.#reports)
      for (const report of reports.values()) yield [connection, report];
  }
}

function requireWatches(connection: ClientConnection, folders: readonly string[]): void {
  const isWatched = (folder: string): boolean => {
    const { key, rangeEnd } = rangeOfFolder(folder);
    return connection
      .watches()
      .some(({ ranges }) => ranges.some((one) => one.key === key && one.rangeEnd === rangeEnd));
  };
  if ([1, 2].includes(folders.length) && folders.every(isWatched)) return;
  throw new RequestError(
    'invalid_params',
    'params.folders must be one or two prefixes that this connection watches',
  );
}

function bytesOf({ folders, rejectedKeys = [] }: WatchReportParams): number {
  return [...folders, ...rejectedKeys].reduce((sum, text) => sum + 32 + 2 * text.length, 200);
}
