import { RequestError } from '@lockstep/client/internal/protocol';
import type { ConnectionWatches } from '../core/watch/watch-dispatcher.ts';
import type { WatchRequest, WatchStream } from '../store.ts';
import type { Member } from './member.ts';

export class MemberWatchStream implements WatchStream {
  readonly #member: Member;
  readonly #stream: ConnectionWatches;

  constructor(member: Member, stream: ConnectionWatches) {
    this.#member = member;
    this.#stream = stream;
  }

  create(watchId: number, request: WatchRequest): number {
    const { compactRevision } = this.#member.machine.store;
    const { startRevision } = request;
    if (this.#member.isCorrupt) throw new RequestError('corrupt');
    if (this.#stream.has(watchId)) throw new RequestError('watch_id_taken');
    if (startRevision > 0 && startRevision < compactRevision) {
      throw new RequestError('compacted', undefined, { compactRevision });
    }
    const start = this.#stream.create(watchId, request);
    this.#member.wakeUp();
    return start;
  }

  cancel(watchId: number): boolean {
    return this.#stream.cancel(watchId);
  }

  credit(watchId: number, credits: number): boolean {
    const credited = this.#stream.credit(watchId, credits);
    this.#member.wakeUp();
    return credited;
  }

  whenSynced(synced: (revision: number) => void): void {
    this.#stream.whenSynced(synced);
    this.#member.wakeUp();
  }

  revisionsBehind(watchId: number): number {
    return this.#stream.revisionsBehind(watchId);
  }

  resume(): void {
    this.#stream.resume();
    this.#member.wakeUp();
  }

  close(): void {
    this.#stream.close();
  }
}
