import { RequestError } from '@lockstep/client/internal/protocol';
import type { StoreContent } from '../../core/mvcc/store-view.ts';
import type { SnapshotMeta } from '../../core/raft/types.ts';
import type { Machine } from '../../core/state-machine.ts';
import { MachineImage } from '../../core/state-snapshot.ts';
import { EtcdSnapshotWriter } from '../../etcd/file/snapshot-writer.ts';
import { SnapshotEncoder } from '../../storage/snapshots/snapshot-encoder.ts';
import { backupPadding } from '../../storage/snapshots/snapshot-format.ts';
import type { SnapshotStream, Stamp } from '../../store.ts';
import { mebibytes, type Quota } from '../background/quota.ts';
import type { EventLogger } from '../event-logger.ts';
import type { MemberOptions } from '../options.ts';

/** The limit on concurrent backups. Each keeps the state at its start in memory. */
const openBackupsMax = 8;
/** How long `status` reports a canceled backup, since an aborted download carries no reason. */
const reportMs = 10 * 60_000;

export interface BackupContext {
  readonly options: MemberOptions;
  readonly machine: Machine;
  readonly quota: Quota;
  readonly running: boolean;
  position(): SnapshotMeta;
  pause(done: () => void): void;
}

export class Backups {
  readonly #member: BackupContext;
  readonly #reports: EventLogger;
  readonly #open = new Set<Backup>();
  #cancellation: { readonly message: string; ticksLeft: number } | undefined;

  constructor(member: BackupContext, reports: EventLogger) {
    this.#member = member;
    this.#reports = reports;
  }

  /**
   * Starts a backup of the current state.
   * @throws RequestError `too_many_requests` if too many backups are open.
   */
  begin(stamp: Stamp, format?: 'etcd', generateSecret?: () => string): SnapshotStream {
    if (this.#open.size >= openBackupsMax) {
      const message = `this member is already streaming ${openBackupsMax} snapshots; try again when one has finished`;
      throw new RequestError('too_many_requests', message);
    }
    const source = openSource(this.#member, format, generateSecret);
    const backup = new Backup(this.#member, stamp, source, (isComplete) => {
      this.#open.delete(backup);
      if (isComplete) this.#cancellation = undefined;
    });
    this.#open.add(backup);
    return backup;
  }

  /** Cancels the backups that retain the most, until writes have enough memory again. */
  step(): void {
    if (this.#open.size === 0) return;
    const { quota, machine } = this.#member;
    if (quota.spareBytes(machine) > 0) return;
    for (const backup of [...this.#open].sort((a, b) => b.retainedBytes - a.retainedBytes)) {
      if (backup.retainedBytes > 0 && quota.spareBytes(machine) <= 0) this.#cancel(backup);
    }
  }

  /** Cancels the backups if there is no memory for their state beside the leader's snapshot. */
  beforeSnapshot(): void {
    const { quota, machine } = this.#member;
    if (quota.spareBytes(machine) >= machine.stateBytes) return;
    for (const backup of [...this.#open]) this.#cancel(backup, machine.stateBytes);
  }

  #cancel(backup: Backup, bytes = backup.retainedBytes): void {
    const { stamp } = backup;
    const message =
      `the backup of revision ${stamp.revision} was canceled because it kept ` +
      `${mebibytes(bytes)} MiB of overwritten data in memory that new writes need; ` +
      'download it faster, retry when there are fewer writes, or give the member more memory';
    backup.fail(new RequestError('too_many_requests', message));
    this.#cancellation = { message, ticksLeft: reportMs / this.#member.options.tickMs };
    this.#reports.backupCanceled(message, { revision: stamp.revision, bytes });
  }

  tick(): void {
    if (this.#cancellation !== undefined && --this.#cancellation.ticksLeft <= 0)
      this.#cancellation = undefined;
  }

  problems(): string[] {
    return this.#cancellation === undefined ? [] : [this.#cancellation.message];
  }
}

interface Source {
  readonly store: StoreContent;
  readonly etcdWriter: EtcdSnapshotWriter | undefined;
  readonly parts: Iterator<Uint8Array | undefined, void, undefined>;
}

class Backup implements SnapshotStream {
  readonly stamp: Stamp;
  totalBytes: number | undefined;
  readonly #member: BackupContext;
  readonly #closed: (isComplete: boolean) => void;
  /** Undefined once closed, so that a stalled reader keeps no data in memory. */
  #source: Source | undefined;
  #error: RequestError | undefined;

  constructor(
    member: BackupContext,
    stamp: Stamp,
    source: Source,
    closed: (isComplete: boolean) => void,
  ) {
    this.#member = member;
    this.stamp = stamp;
    this.#closed = closed;
    this.#source = source;
  }

  get retainedBytes(): number {
    return this.#source?.store.retainedBytes ?? 0;
  }

  async next(): Promise<Uint8Array | undefined> {
    for (;;) {
      if (this.#source !== undefined)
        await new Promise<void>((resolve) => this.#member.pause(resolve));
      if (!this.#member.running) this.fail(new RequestError('server_stopped'));
      if (this.#error !== undefined) throw this.#error;
      if (this.#source === undefined) return undefined;
      const part = this.#source.parts.next();
      this.totalBytes = this.#source.etcdWriter?.bytes;
      if (part.done) this.#end(true);
      else if (part.value !== undefined) return part.value;
    }
  }

  /** Makes {@link next} reject, unless the backup is already closed. */
  fail(error: RequestError): void {
    if (this.#source !== undefined) this.#error = error;
    this.close();
  }

  close(): void {
    this.#end(false);
  }

  #end(isComplete: boolean): void {
    if (this.#source === undefined) return;
    this.#source.store.release();
    this.#source = undefined;
    this.#closed(isComplete);
  }
}

function openSource(
  member: BackupContext,
  format: 'etcd' | undefined,
  generateSecret: (() => string) | undefined,
): Source {
  const { options, machine } = member;
  const position = member.position();
  if (format === 'etcd') {
    // The writer lays out the whole file before it writes any of it.
    const tables = machine.tables('repeatedly');
    const etcdWriter = new EtcdSnapshotWriter({ tables, position, ...options });
    return { store: tables.store, etcdWriter, parts: etcdWriter.parts() };
  }
  // With the cluster's own secret, whoever has the file could sign tokens. etcd's format has none.
  const { state } = machine.auth;
  const auth = generateSecret === undefined ? state : state.withNewSecret(generateSecret);
  const tables = { ...machine.tables('once'), auth };
  const parts = partsOf(new MachineImage(tables), new SnapshotEncoder(options, position));
  return { store: tables.store, etcdWriter: undefined, parts };
}

/** Returns the frames of a snapshot, then padding with zeros. */
function* partsOf(image: MachineImage, frames: SnapshotEncoder): Generator<Uint8Array> {
  let bytes = 0;
  const countBytes = (part: Uint8Array): Uint8Array => {
    bytes += part.length;
    return part;
  };
  yield countBytes(frames.header());
  for (const chunk of image.chunks()) yield countBytes(frames.chunk(chunk));
  yield countBytes(frames.trailer());
  const padding = backupPadding(bytes);
  if (padding > 0) yield new Uint8Array(padding);
}
