import type { ByteString } from '@lockstep/client/protocol';
import type { WriteInfo } from '../page/widgets.ts';

export interface LoggedEvent extends WriteInfo {
  readonly verb: 'created' | 'changed' | 'deleted';
  readonly key: ByteString;
  /** Excerpts of the old and new values. Whole values would use too much memory. */
  readonly before: string | undefined;
  readonly after: string | undefined;
  /** `before` and `after` with their secrets masked. Set only if they contain any. */
  readonly masked?: readonly [before: string | undefined, after: string | undefined] | undefined;
  /** Whether to offer an undo, which internal keys don't get. */
  readonly canUndo?: boolean;
  /** Set for hidden type metadata, which is listed only if its revision changed nothing else. */
  readonly isTypeChange?: boolean;
}

export type Revision = readonly [LoggedEvent, ...LoggedEvent[]];

/**
 * The latest events, newest first. While the log is paused, new events are buffered and counted,
 * but not shown.
 */
export class EventLog {
  #max: number;
  #events: LoggedEvent[] = [];
  #buffered: LoggedEvent[] = [];
  #bufferedCount = 0;
  #loadedRevision = 0;
  #droppedRevision = 0;
  /** Like `#droppedRevision`, for the buffer. */
  #droppedFromBuffer = 0;
  /** What is pausing the log: the Pause button, or the pointer hovering over the list. */
  readonly #pausedBy = new Set<'button' | 'pointer'>();

  constructor(max: number) {
    this.#max = max;
  }

  get events(): readonly LoggedEvent[] {
    return this.#events;
  }

  /** The events of each revision, in key order. */
  get revisions(): readonly Revision[] {
    const groups: [LoggedEvent, ...LoggedEvent[]][] = [];
    for (const event of this.#events) {
      const last = groups.at(-1);
      if (last?.[0].modRevision === event.modRevision) last.push(event);
      else groups.push([event]);
    }
    return groups.map((group): Revision => {
      group.sort((a, b) => (a.key < b.key ? -1 : 1));
      const [first = group[0], ...others] = group.filter(({ isTypeChange }) => !isTypeChange);
      return [first, ...others];
    });
  }

  /** The newest revision that has lost events to the size limit, or 0. */
  get droppedRevision(): number {
    return this.#droppedRevision;
  }

  /** True if the button has paused the log. */
  get isPaused(): boolean {
    return this.#pausedBy.has('button');
  }

  get missedCount(): number {
    return this.#bufferedCount;
  }

  /** Raises the size limit, so that older events can be loaded. */
  grow(by: number): void {
    this.#max += by;
  }

  /** Resets {@link droppedRevision}, once the caller has noted where to read the events again. */
  clearDropped(): void {
    this.#droppedRevision = 0;
  }

  add(event: LoggedEvent): void {
    const isShown = this.#pausedBy.size === 0;
    const list = isShown ? this.#events : this.#buffered;
    // The event may already have been loaded from the history.
    if (
      event.modRevision <= this.#loadedRevision &&
      this.#events.some((one) => idOf(one) === idOf(event))
    )
      return;
    if (!isShown && list[0]?.modRevision !== event.modRevision) this.#bufferedCount++;
    list.unshift(event);
    if (isShown) this.#trim();
    else if (list.length > this.#max) this.#droppedFromBuffer = list.pop()?.modRevision ?? 0;
  }

  /** Merges in events from the store's history, newest first, skipping duplicates. */
  fill(events: readonly LoggedEvent[]): void {
    const known = new Set([...this.#events, ...this.#buffered].map(idOf));
    this.#loadedRevision = Math.max(
      this.#loadedRevision,
      ...events.map(({ modRevision }) => modRevision),
    );
    this.#events = [...this.#events, ...events.filter((event) => !known.has(idOf(event)))].sort(
      (a, b) => b.modRevision - a.modRevision,
    );
    this.#trim();
  }

  pause(by: 'button' | 'pointer'): void {
    this.#pausedBy.add(by);
  }

  resume(by: 'button' | 'pointer'): void {
    this.#pausedBy.delete(by);
    if (this.#pausedBy.size > 0) return;
    // If the buffer overflowed, keeping the earlier events would hide a gap in the list.
    this.#events = [...this.#buffered, ...(this.#droppedFromBuffer > 0 ? [] : this.#events)];
    this.#droppedRevision = Math.max(this.#droppedRevision, this.#droppedFromBuffer);
    this.#trim();
    this.#droppedFromBuffer = 0;
    this.#buffered = [];
    this.#bufferedCount = 0;
  }

  #trim(): void {
    const [newest] = this.#events.splice(this.#max);
    this.#droppedRevision = Math.max(this.#droppedRevision, newest?.modRevision ?? 0);
  }
}

function idOf({ modRevision, key }: LoggedEvent): string {
  return `${modRevision} ${key}`;
}
