import type { LeaseId } from '../../protocol/index.ts';
import type { Client } from '../core/client.ts';
import type { Bytes } from '../kv/key-value.ts';
import { type BlockRecord, markKeyOf, parseMarkKey } from './entry-marks.ts';
import { deleteKeys, putKeys } from './leased-keys.ts';

/** A block is reported once it has lasted this long. */
export const blockReportMs = 60_000;
const namesShownMax = 5;

export interface Block extends Pick<BlockRecord, 'isWithinMaxMs'> {
  /** When the block began, by the monotonic clock. */
  readonly beganAt: number;
}

/** Tells others that a lease's process is blocked, because it can't do so itself. */
export class BlockReporter {
  readonly #leaseId: LeaseId;
  /** The block that the marks in the store describe. */
  #marked: Block | undefined;
  #warnedOf: number | undefined;
  #entries: readonly string[] = [];
  /** True from before the first write until a read finds none, because a write may arrive late. */
  mayHaveMarks = false;

  constructor(leaseId: LeaseId) {
    this.#leaseId = leaseId;
  }

  /**
   * Gives each entry a mark while there is a block, and deletes all other marks.
   * @param keys all keys of the lease.
   */
  async mark(
    client: Client,
    { keys, entries }: { readonly keys: readonly Bytes[]; readonly entries: readonly string[] },
    block: Block | undefined,
  ): Promise<void> {
    this.#entries = entries.filter((key) => !isCandidateRecord(key));
    const found = new Set(keys.filter((key) => parseMarkKey(key)?.type === 'blocked'));
    const wanted = new Set(block && this.#entries.map((key) => markKeyOf('blocked', key)));
    this.mayHaveMarks = found.size + wanted.size > 0;
    const stale = [...found.difference(wanted)].map((key) => [key]);
    await deleteKeys(client, this.#leaseId, stale);
    if (block === undefined) return;
    const { beganAt, isWithinMaxMs } = block;
    const isCurrent =
      this.#marked?.beganAt === beganAt && this.#marked.isWithinMaxMs === isWithinMaxMs;
    const since = Math.round(client.clock.wall() - (client.clock.now() - beganAt));
    const value = JSON.stringify({ since, isWithinMaxMs } satisfies BlockRecord);
    const missing = isCurrent ? wanted.difference(found) : wanted;
    await putKeys(client, this.#leaseId, [...missing], value);
    this.#marked = block;
  }

  /** Returns the warning for an unexpected block, once for each. */
  takeWarning({ beganAt, isWithinMaxMs }: Block, now: number): string | undefined {
    if (isWithinMaxMs || this.#warnedOf === beganAt) return undefined;
    this.#warnedOf = beganAt;
    const names = [...new Set(this.#entries.map((key) => key.slice(0, key.lastIndexOf('/'))))];
    const shown = names.slice(0, namesShownMax).map((name) => JSON.stringify(name));
    const more = names.length > shown.length ? ` and ${names.length - shown.length} more` : '';
    return (
      `the event loop has been blocked for ${Math.round((now - beganAt) / 1_000)} s, and this process ` +
      `still holds ${shown.join(', ') || 'its locks'}${more}; end it if it hangs, or set maxMs if the block is expected`
    );
  }
}

/** A candidate has a second key, which needs no mark of its own. */
function isCandidateRecord(key: string): boolean {
  return /\.candidates\/[\da-f]+\.(?:election|job)-[^/]+$/.test(key);
}
