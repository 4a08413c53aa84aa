import { assert } from '../../core/base/assert.ts';
import { DecodeError } from '../../core/base/codec.ts';
import { type Build, ClusterVersionError } from '../../core/cluster/cluster-version.ts';
import type { InstallSnapshot } from '../../core/raft/message.ts';
import type { SnapshotMeta } from '../../core/raft/types.ts';
import { Machine } from '../../core/state-machine.ts';
import { MachineRestorer } from '../../core/state-restorer.ts';
import { snapshotWriteError } from '../../storage/errors.ts';
import type { SnapshotFiles } from '../../storage/snapshots/snapshot-files.ts';
import type { PeerFrame } from '../peers/frame.ts';
import type { IncomingLink } from '../peers/incoming-link.ts';
import { IncomingSnapshot } from './incoming-snapshot.ts';

export interface ReceiverEvents {
  /** Called when a transfer begins. */
  begun(): void;
  /** Called on each tick in which more of the snapshot has arrived. */
  arriving(from: string, term: number): void;
  /** Called when the snapshot is complete. Raft decides whether to install it. */
  received(message: InstallSnapshot): void;
  /** Called when the snapshot is durable, just before its state is loaded. */
  loading(): void;
  loaded(machine: Machine, meta: SnapshotMeta): void;
  /** Returns this member's Raft term. */
  term(): number;
  appliedIndex(): number;
  failed(error: Error): void;
  wake(): void;
}

/**
 *   receiving ─▶ offered to Raft ─▶ publishing the file ─▶ loading it
 *
 * A snapshot can be rejected until Raft has accepted it. From then on, the member has no state.
 */
type Transfer = { readonly snapshot: IncomingSnapshot } & (
  | { readonly phase: 'receiving' | 'offered' | 'publishing' }
  | {
      readonly phase: 'loading';
      readonly chunks: Generator<Uint8Array, void, undefined>;
      readonly restorer: MachineRestorer;
    }
);

/** Receives and installs the leader's snapshots, one at a time. */
export class SnapshotReceiver {
  installed = 0;
  /** Counts each chunk when it arrives, and again when it is loaded. */
  progress = 0;
  readonly #files: SnapshotFiles;
  readonly #build: Build;
  readonly #events: ReceiverEvents;
  #transfer: Transfer | undefined;
  #transfers = 0;
  /** The number of files that are being deleted, and who waits for that. */
  #discarding = 0;
  #whenDiscarded: (() => void) | undefined;

  constructor(files: SnapshotFiles, build: Build, events: ReceiverEvents) {
    this.#files = files;
    this.#build = build;
    this.#events = events;
  }

  get isBusy(): boolean {
    return this.#transfer !== undefined || this.#discarding > 0;
  }

  get isReceiving(): boolean {
    return this.#transfer?.phase === 'receiving';
  }

  get writtenBytes(): number {
    return this.#transfer?.snapshot.writtenBytes ?? 0;
  }

  /** A missing chunk or a newer snapshot discards the earlier chunks. */
  receive(link: IncomingLink, frame: PeerFrame): void {
    if (frame.type === 'snapshotBegin') return this.#begin(link, frame);
    // Other frames are from a newer build.
    if (frame.type !== 'snapshotChunk' && frame.type !== 'snapshotEnd') return;
    const snapshot = this.#receivingFrom(link);
    if (snapshot === undefined) return;
    if (!snapshot.add(frame)) return this.#reject(snapshot);
    this.progress++;
    this.#events.wake();
  }

  #receivingFrom(link: IncomingLink): IncomingSnapshot | undefined {
    const snapshot = this.#transfer?.snapshot;
    return this.isReceiving && snapshot?.link === link ? snapshot : undefined;
  }

  #begin(link: IncomingLink, frame: PeerFrame & { type: 'snapshotBegin' }): void {
    // Reject a new snapshot while the previous one is still being processed. A former leader's must
    // not displace the current leader's.
    const isProcessing = this.#transfer !== undefined && !this.isReceiving;
    if (isProcessing || frame.term < this.#events.term())
      return link.answer({ type: 'snapshotReply', ok: false });
    this.#discard();
    // The file of an earlier transfer of the same state may not be deleted yet.
    const writer = this.#files.create(frame.meta, `.received-${++this.#transfers}`);
    const snapshot = new IncomingSnapshot(link, frame, writer, this.#build);
    this.#transfer = { phase: 'receiving', snapshot };
    this.#events.begun();
  }

  /** Writes or loads one chunk. */
  step(): void {
    const transfer = this.#transfer;
    if (transfer?.phase === 'receiving') this.#write(transfer.snapshot);
    if (transfer?.phase !== 'loading') return;
    const { snapshot, chunks, restorer } = transfer;
    const next = chunks.next();
    this.progress++;
    this.#events.wake();
    if (!next.done) return restorer.push(next.value);
    this.#transfer = undefined;
    this.installed++;
    this.#events.loaded(restorer.finish(), snapshot.meta);
    snapshot.link.answer({ type: 'snapshotReply', ok: true });
  }

  #write(snapshot: IncomingSnapshot): void {
    const { link, meta, term } = snapshot;
    // Raft would reject an outdated snapshot, so tell its sender to stop.
    if (term < this.#events.term() || meta.index < this.#events.appliedIndex())
      return this.#reject(snapshot);
    try {
      if (!snapshot.step((error) => this.#written(snapshot, error, this.#events.wake))) return;
    } catch (error) {
      if (error instanceof ClusterVersionError) return this.#events.failed(error);
      if (error instanceof DecodeError) return this.#reject(snapshot);
      throw error;
    }
    this.#transfer = { phase: 'offered', snapshot };
    const from = link.memberId;
    this.#events.received({ type: 'installSnapshot', from, to: '', term, snapshot: meta });
  }

  #written(snapshot: IncomingSnapshot, error: Error | undefined, next: () => void): void {
    if (snapshot !== this.#transfer?.snapshot) return;
    if (error === undefined) next();
    else this.#events.failed(snapshotWriteError(error));
  }

  /** Called after Raft has handled its messages: rejects a snapshot that it didn't install. */
  settle(): void {
    if (this.#transfer?.phase === 'offered') this.#reject(this.#transfer.snapshot);
  }

  /** Makes the offered snapshot durable, and then loads it. */
  install(index: number): void {
    const snapshot = this.#transfer?.snapshot;
    assert(snapshot?.meta.index === index, `snapshot ${index} was not received`);
    this.#transfer = { phase: 'publishing', snapshot };
    snapshot.writer.finish((error) => this.#written(snapshot, error, () => this.#load(snapshot)));
  }

  #load(snapshot: IncomingSnapshot): void {
    const restorer = new MachineRestorer(new Machine([], this.#build));
    const chunks = this.#files.chunksOf(snapshot.meta);
    this.#transfer = { phase: 'loading', snapshot, chunks, restorer };
    this.#events.loading();
    this.#events.wake();
  }

  tick(): void {
    const snapshot = this.#transfer?.snapshot;
    if (this.isReceiving && snapshot?.tick())
      this.#events.arriving(snapshot.link.memberId, snapshot.term);
  }

  incomingClosed(link: IncomingLink): void {
    if (this.#receivingFrom(link) !== undefined) this.#discard();
  }

  #reject({ link }: IncomingSnapshot): void {
    this.#discard();
    link.answer({ type: 'snapshotReply', ok: false });
  }

  #discard(): void {
    const transfer = this.#transfer;
    if (transfer === undefined) return;
    this.#transfer = undefined;
    if (transfer.phase === 'loading') transfer.chunks.return();
    this.#discarding++;
    transfer.snapshot.discard(() => {
      if (--this.#discarding === 0) this.#whenDiscarded?.();
    });
  }

  /** Calls `done` when no file is being written any more. */
  close(done: () => void): void {
    this.#discard();
    if (this.#discarding === 0) done();
    else this.#whenDiscarded = done;
  }
}
