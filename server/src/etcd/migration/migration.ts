import { setMaxListeners } from 'node:events';
import { type ByteString, isQueueKeyOf } from '@lockstep/client/internal/protocol';
import type { KeyRange } from '../../core/model.ts';
import { EtcdClient, type EtcdClientOptions } from '../client/etcd-client.ts';
import { inBatches } from './batches.ts';
import { ClusterClient, rangeOfPrefix, SideError } from './cluster-client.ts';
import { ForeignWriteDetector } from './foreign-write-detector.ts';
import { LeaseCopier } from './lease-copier.ts';
import { isMarker, Marker } from './marker-key.ts';
import {
  type Comparison,
  MigrationError,
  type MigrationEvent,
  type MigrationResult,
  quoteKey,
} from './progress-events.ts';
import { firstLead, leadMax, leadMin, raiseByWriting } from './raise-revision.ts';
import { OvertakenError, type Pair, RangeCursor } from './range-cursor.ts';
import { TargetWriter } from './target-writer.ts';
import { bytesOfItem, type Change, WatchFeed } from './watch-feed.ts';

/** What to do with the queue entries of locks and elections, which belong to their holders. */
export type LockHandling =
  /** Fails if there are queue entries at the start or at the end. */
  | 'refuse'
  /** Waits at the end until there are no queue entries. */
  | 'wait'
  /** Copies queue entries like other keys. */
  | 'copy';

export interface MigrationOptions {
  readonly source: EtcdClientOptions;
  readonly target: EtcdClientOptions;
  /** Prefix of the keys to copy; '' copies all keys. */
  readonly prefix: ByteString;
  readonly locks: LockHandling;
  /** Allows the migration to overwrite and delete existing keys of the target. */
  readonly overwrite: boolean;
  /** Allows the target to have a lower revision than the source. */
  readonly lowerRevision: boolean;
  /**
   * Advances the target to a future revision and compacts there, which only Lockstep supports.
   * Without this function, the target is an etcd cluster, whose revision is raised by writes.
   */
  readonly advance?: ((revision: number) => Promise<unknown>) | undefined;
  readonly tell: (event: MigrationEvent) => void;
}

const reportEveryMs = 2_000;
/** Interval of the checks for leases that expired at the source. */
const leaseCheckMs = 10_000;
/** Number of final comparisons that may find new changes before the migration fails. */
const finalAttempts = 5;

type FollowResult =
  | { readonly why: 'caught up'; readonly changes: number; readonly puts: number }
  | { readonly why: 'again' };

/**
 * Copies a range of keys from one cluster with etcd's API to another, and then copies further
 * changes until {@link finish}. Correctness depends only on the comparison of both clusters at one
 * revision of the source, which can be repeated at any time. The watch only keeps the number of
 * differences small.
 */
export class Migration {
  readonly #options: MigrationOptions;
  readonly #range: KeyRange;
  readonly #abort = new AbortController();
  readonly #clients: readonly [source: EtcdClient, target: EtcdClient];
  readonly #source: ClusterClient;
  readonly #target: ClusterClient;
  readonly #marker: Marker;
  readonly #locks = new SourceLocks();
  readonly #leases: LeaseCopier;
  readonly #writer: TargetWriter;
  #guard: ForeignWriteDetector | undefined;
  #isFinishing = false;
  #revisionLead = firstLead;
  #leaseCheckAt = 0;

  /** @throws Error if an endpoint is invalid. */
  constructor(options: MigrationOptions) {
    this.#options = options;
    this.#range = rangeOfPrefix(options.prefix);
    // Lift the listener limit, since every call that is waiting for a member adds one.
    setMaxListeners(0, this.#abort.signal);
    this.#clients = [new EtcdClient(options.source), new EtcdClient(options.target)];
    const sideOptions = { signal: this.#abort.signal, tell: options.tell };
    const source = new ClusterClient('source', this.#clients[0], sideOptions);
    const target = new ClusterClient('target', this.#clients[1], sideOptions);
    const marker = new Marker(target, options.prefix);
    const own = (revision: number): void => this.#guard?.own(revision, 'write');
    const revoked = (revision: number): void => this.#guard?.own(revision, 'revoke');
    const leases = new LeaseCopier({
      source,
      target,
      revoked,
      write: (all) => this.#writer.write(all),
    });
    this.#source = source;
    this.#target = target;
    this.#marker = marker;
    this.#leases = leases;
    this.#writer = new TargetWriter({ target, marker, leases, own });
  }

  /** Finishes when the target has all changes and a comparison finds no difference. */
  finish(): void {
    this.#isFinishing = true;
  }

  /** Interrupts the migration. Another run can resume it. */
  stop(): void {
    this.#abort.abort(new MigrationError('the migration was interrupted; run it again to resume'));
  }

  /**
   * Runs until the migration is finished.
   * @throws MigrationError if the migration cannot continue; GrpcError if a cluster refuses a
   * request.
   */
  async run(): Promise<MigrationResult> {
    try {
      await this.#begin();
      return await this.#untilDone();
    } catch (error) {
      if (!(error instanceof SideError)) throw error;
      throw new MigrationError(`the ${error.side} rejected the request: ${error.message}`, {
        cause: error,
      });
    } finally {
      // Cancels calls that still wait for a member.
      this.#abort.abort(new MigrationError('the migration has ended'));
      await this.#guard?.close();
      await this.#leases.close();
      for (const client of this.#clients) client.close();
    }
  }

  async #begin(): Promise<void> {
    const { key } = this.#range;
    const [source, target] = [await this.#source.look(key), await this.#target.look(key)];
    if (this.#options.locks === 'refuse') await this.#refuseLocks(source.revision);
    const known = await this.#marker.read();
    if (known === undefined) await this.#requireEmptyTarget();
    else await this.#requireUnchangedTarget(known.from === source.clusterId);
    const raisedTo = known?.from === source.clusterId ? known.raisedTo : 0;
    this.#marker.set({ from: source.clusterId, raisedTo });
    await this.#writer.write([]);
    // Confirm equal cluster IDs with the marker: separate clusters bootstrapped with the same
    // configuration may share an ID.
    if (source.clusterId === target.clusterId && (await this.#marker.isAt(this.#source))) {
      await this.#marker.remove();
      throw new MigrationError('the source and target are the same cluster');
    }
    await this.#raiseRevision(source.revision);
    if (this.#guard !== undefined) return;
    this.#watchTarget(this.#marker.revision);
    if (known !== undefined) return;
    try {
      // Check again, since another client may have written between the first check and the start of
      // the watch.
      await this.#requireEmptyTarget();
    } catch (error) {
      await this.#marker.remove();
      throw error;
    }
  }

  async #refuseLocks(revision: number): Promise<void> {
    const pages = new RangeCursor(this.#source, this.#range, revision, true);
    await pages.next((pair) => {
      this.#locks.take(pair);
      return false;
    });
    this.#refuseHeldLocks();
  }

  #refuseHeldLocks(): void {
    const { count, named } = this.#locks;
    if (count === 0) return;
    const more = count > named.length ? ` and ${count - named.length} more` : '';
    throw new MigrationError(
      `some locks on the source are held or have waiters: ${named.join(', ')}${more}. Release them, use ` +
        '--locks wait to wait until they are released, or use --locks copy if these keys are not locks',
    );
  }

  async #requireEmptyTarget(): Promise<void> {
    if (this.#options.overwrite) return;
    const pages = new RangeCursor(this.#target, this.#range, 0, true);
    const found = await pages.next(({ key }) => !isMarker(key));
    if (found === undefined) return;
    const key = quoteKey(found.key);
    throw new MigrationError(
      `the target already has keys under this prefix, such as ${key}, and any that do not ` +
        'exist on the source would be deleted. Back up the target, then pass --overwrite',
    );
  }

  /**
   * Before resuming an interrupted migration, checks that no key is newer than its last write. Such
   * a key would come from another client.
   */
  async #requireUnchangedTarget(isSameSource: boolean): Promise<void> {
    if (this.#options.overwrite) return;
    if (!isSameSource) {
      throw new MigrationError(
        'these keys on the target were written by an unfinished migration from a different source; finish that migration, or pass --overwrite',
      );
    }
    const last = this.#marker.revision;
    this.#watchTarget(await this.#target.revision(this.#range));
    // Compare the revisions of the keys: a watch might report a change only after the migration has
    // overwritten the key.
    const pages = new RangeCursor(this.#target, this.#range, 0, true);
    const found = await pages.next(({ key, revision }) => revision > last && !isMarker(key));
    if (found !== undefined) throw foreignWriteError(found);
  }

  #watchTarget(after: number): void {
    this.#guard = new ForeignWriteDetector(this.#target, this.#range, after);
  }

  /** Raises the target's revision above the source's, and compacts the revisions below. */
  async #raiseRevision(sourceRevision: number): Promise<void> {
    const { from, raisedTo } = this.#marker.state;
    if (this.#options.lowerRevision || sourceRevision + leadMin < raisedTo) return;
    const now = await this.#target.revision(this.#range);
    const revision = Math.max(now, sourceRevision + this.#revisionLead);
    this.#revisionLead = Math.min(2 * this.#revisionLead, leadMax);
    const reached = await this.#raiseTo({ now, revision, source: sourceRevision });
    this.#marker.set({ from, raisedTo: reached });
    await this.#writer.write([]);
    this.#options.tell({ type: 'raised', revision: reached });
  }

  async #raiseTo(to: { now: number; revision: number; source: number }): Promise<number> {
    const { advance } = this.#options;
    if (advance === undefined) {
      const scratch = `${this.#marker.key}\0revision` as ByteString;
      return raiseByWriting(this.#target, { ...to, scratch, tell: this.#options.tell });
    }
    await advance(to.revision);
    return to.revision;
  }

  async #untilDone(): Promise<MigrationResult> {
    for (let busy = 0; busy < finalAttempts;) {
      const isFinal = this.#isFinishing;
      const revision = await this.#source.revision(this.#range);
      const compared = await this.#compare(revision);
      if (compared === undefined) continue;
      const followed = await this.#follow(revision);
      if (followed.why === 'again') continue;
      if (this.#options.locks === 'refuse') this.#refuseHeldLocks();
      // Only puts count as a sign that clients are still active at the source. Deletes may just be
      // the leases of stopped services expiring.
      if (isFinal && followed.puts > 0) busy++;
      // Finish only if the last comparison found no difference and no change followed.
      if (compared.written + compared.deleted + followed.changes > 0) continue;
      const leases = await this.#handOver();
      // Check for changes again, since clients can still write to both clusters while many leases
      // are handed over.
      const since = await this.#changeSince(revision, compared);
      if (since !== undefined) {
        if (since === 'put') busy++;
        this.#reportRestart(`keys were ${since} on the source after both sides were compared`);
        continue;
      }
      // Write the marker as a barrier: once the watch reaches it, we have seen all earlier writes
      // by other clients.
      await this.#writer.write([]);
      if (await this.#checkForeignChanges()) continue;
      const { changes } = this.#writer;
      const targetRevision = await this.#marker.remove();
      return { revision, targetRevision, keys: compared.keys, leases, changes };
    }
    throw new MigrationError(
      'clients are still writing to the source (every comparison ' +
        'found new changes). Stop them, then run the migration again',
    );
  }

  /** Returns the number of leases handed over. */
  async #handOver(): Promise<number> {
    await this.#raiseRevision(await this.#source.revision(this.#range));
    await this.#leases.follow(this.#options.prefix === '');
    return this.#leases.handOver();
  }

  /**
   * Returns how the source's keys have changed since the comparison. Reads all keys, because a
   * watch is not reliable here: etcd 3.4 may report progress before it has sent earlier events.
   */
  async #changeSince(
    revision: number,
    { keys }: Comparison,
  ): Promise<'put' | 'deleted' | undefined> {
    if ((await this.#source.revision(this.#range)) === revision) return undefined;
    // Each page is read at its current revision, so that compaction does not interfere. A key that
    // is unchanged at that revision was unchanged before.
    const pages = new RangeCursor(this.#source, this.#range, 0, true);
    let missing = keys;
    const changed = await pages.next((pair) => {
      if (isMarker(pair.key)) return false;
      missing--;
      return pair.revision > revision;
    });
    if (changed !== undefined) return 'put';
    return missing === 0 ? undefined : 'deleted';
  }

  /**
   * Compares both clusters at one revision of the source, and writes the differences to the target.
   * @returns undefined if the source compacted the revision in the meantime.
   */
  async #compare(revision: number): Promise<Comparison | undefined> {
    this.#locks.clear();
    try {
      const found = await compareSides(
        {
          source: this.#source,
          target: this.#target,
          range: this.#range,
          writer: this.#writer,
          leases: this.#leases,
          tell: this.#options.tell,
          isLeftOut: (pair) => this.#isLeftOut(pair),
        },
        revision,
      );
      this.#options.tell({ type: 'compared', revision, ...found });
      return found;
    } catch (error) {
      if (!(error instanceof OvertakenError)) throw error;
      await this.#writer.flush();
      this.#reportRestart('the source compacted the revision that was being copied');
      return undefined;
    }
  }

  #isLeftOut(pair: Pair): boolean {
    return this.#options.locks !== 'copy' && this.#locks.take(pair);
  }

  #reportRestart(why: string): void {
    this.#options.tell({ type: 'again', why });
  }

  /**
   * Copies the changes after `revision`, until {@link finish} was called and the target has all
   * changes.
   */
  async #follow(revision: number): Promise<FollowResult> {
    // Watch only after `revision`. The comparison has copied earlier changes, and replaying them
    // would restore old values.
    const feed = new WatchFeed(this.#source, this.#range, revision);
    const before = { changes: this.#writer.changes, puts: this.#writer.puts };
    /** The source's revision when {@link finish} was called. */
    let goal: number | undefined;
    let reportedAt = 0;
    let reported = -1;
    try {
      for await (const items of inBatches(feed.items(), bytesOfItem)) {
        for (const item of items) {
          if (item.type !== 'changes') continue;
          for (const change of item.changes) await this.#apply(change);
        }
        await this.#writer.flush();
        if (items.some(({ type }) => type === 'overtaken')) {
          this.#reportRestart('the source compacted changes before they were copied');
          return { why: 'again' };
        }
        const reached = items.reduce(
          (most, item) => (item.type === 'progress' ? Math.max(most, item.revision) : most),
          0,
        );
        if (reached === 0) continue;
        if (await this.#checkForeignChanges()) return { why: 'again' };
        await this.#raiseRevision(reached);
        await this.#followLeases();
        const changes = this.#writer.changes - before.changes;
        const now = performance.now();
        if (reported < 0 || (reached > reported && now >= reportedAt + reportEveryMs)) {
          reportedAt = now;
          reported = reached;
          this.#options.tell({ type: 'caught up', revision: reported, changes });
        }
        if (!this.#isFinishing) continue;
        goal ??= await this.#source.revision(this.#range);
        if (reached < goal || this.#waitsForLocks()) continue;
        return { why: 'caught up', changes, puts: this.#writer.puts - before.puts };
      }
      throw new MigrationError('the watch on the source ended unexpectedly');
    } finally {
      feed.close();
    }
  }

  #reportedLocks = '';

  #waitsForLocks(): boolean {
    const { count, named: held } = this.#locks;
    if (this.#options.locks !== 'wait' || count === 0) return false;
    const which = `${count} ${held.join()}`;
    if (which !== this.#reportedLocks) this.#options.tell({ type: 'locks', held, count });
    this.#reportedLocks = which;
    return true;
  }

  async #apply(change: Change): Promise<void> {
    if (isMarker(change.key)) return;
    if (change.type === 'put') {
      if (!this.#isLeftOut(change)) await this.#writer.put(change);
    } else if (!this.#locks.gone(change.key)) await this.#writer.remove(change.key);
  }

  async #followLeases(): Promise<void> {
    if (performance.now() < this.#leaseCheckAt) return;
    await this.#leases.follow(this.#options.prefix === '');
    this.#leaseCheckAt = performance.now() + leaseCheckMs;
  }

  /**
   * Returns true if another client changed keys of the target, so that the clusters must be
   * compared again.
   * @throws MigrationError if the other client wrote keys that must not be overwritten.
   */
  async #checkForeignChanges(): Promise<boolean> {
    const guard = this.#guard;
    await guard?.reached(this.#marker.revision);
    const foreign = guard?.take();
    if (foreign === undefined) return false;
    if (foreign.put !== undefined && !this.#options.overwrite) throw foreignWriteError(foreign.put);
    await this.#leases.check();
    this.#reportRestart(
      foreign.isUnknown
        ? 'the target compacted history before it was checked'
        : 'keys were deleted on the target, possibly because a lease expired',
    );
    return true;
  }
}

function foreignWriteError({ key, revision }: Pick<Pair, 'key' | 'revision'>): MigrationError {
  return new MigrationError(
    `another client is writing to the target (${quoteKey(key)} at revision ` +
      `${revision}), which is not allowed before the cutover. Stop that client, ` +
      'then rerun with --overwrite to reset these keys to their values on the source',
  );
}

interface ComparedSides {
  readonly source: ClusterClient;
  readonly target: ClusterClient;
  readonly range: KeyRange;
  readonly writer: TargetWriter;
  readonly leases: LeaseCopier;
  isLeftOut(pair: Pair): boolean;
  readonly tell: (event: MigrationEvent) => void;
}

/**
 * Compares source and target in key order, the source at one revision, and writes the differences
 * to the target. Holds one page of each cluster in memory, and can be interrupted and repeated at
 * any time.
 * @throws OvertakenError if the source compacts the revision in the meantime.
 */
async function compareSides(sides: ComparedSides, revision: number): Promise<Comparison> {
  const { range, writer, leases } = sides;
  const source = new RangeCursor(sides.source, range, revision);
  const target = new RangeCursor(sides.target, range, 0);
  const isCopied = (pair: Pair): boolean => !isMarker(pair.key) && !sides.isLeftOut(pair);
  const isCompared = (pair: Pair): boolean => !isMarker(pair.key);
  const found = { keys: 0, written: 0, deleted: 0 };
  let reportAt = performance.now() + reportEveryMs;
  for (;;) {
    if (!source.isReady || !target.isReady) await Promise.all([source.load(), target.load()]);
    const sourcePair = await source.next(isCopied);
    const targetPair = await target.next(isCompared);
    if (
      sourcePair !== undefined &&
      (targetPair === undefined || sourcePair.key <= targetPair.key)
    ) {
      found.keys++;
      if (!isSame(sourcePair, targetPair)) {
        found.written++;
        await writer.put(sourcePair);
      } else if (sourcePair.lease !== '0') {
        // An earlier run has granted this lease, and this run must renew it.
        await leases.ensure(sourcePair.lease);
      }
      source.step();
      if (targetPair?.key === sourcePair.key) target.step();
    } else if (targetPair !== undefined) {
      found.deleted++;
      await writer.remove(targetPair.key);
      target.step();
    } else break;
    if (performance.now() < reportAt) continue;
    reportAt = performance.now() + reportEveryMs;
    sides.tell({ type: 'comparing', keys: found.keys, written: found.written });
  }
  await writer.flush();
  return found;
}

function isSame(one: Pair, other: Pair | undefined): boolean {
  return (
    one.key === other?.key &&
    one.lease === other.lease &&
    Buffer.compare(one.value, other.value) === 0
  );
}

const listedLocksMax = 10;

/**
 * Returns true if a key is an entry in the queue of a lock or election, of etcd's clients or
 * Lockstep's.
 */
function isQueueEntry({ key, lease }: Pick<Pair, 'key' | 'lease'>): boolean {
  return lease !== '0' && isQueueKeyOf(lease, key.slice(key.lastIndexOf('/') + 1));
}

/**
 * The queue entries at the source that are not copied: holders of locks and leaderships, and
 * waiting clients.
 */
class SourceLocks {
  readonly #entries = new Set<ByteString>();

  get count(): number {
    return this.#entries.size;
  }

  /** The first entries in sorted order, for messages. */
  get named(): readonly string[] {
    return [...this.#entries]
      .slice(0, listedLocksMax)
      .map((key) => Buffer.from(key, 'latin1').toString())
      .sort();
  }

  /** Forgets all queue entries. Call this before rescanning the source. */
  clear(): void {
    this.#entries.clear();
  }

  /** Records the key if it is a lock or election queue entry, and returns whether it is. */
  take(pair: Pair): boolean {
    const is = isQueueEntry(pair);
    if (is) this.#entries.add(pair.key);
    // Forget a former queue entry that has been overwritten with other data.
    else this.#entries.delete(pair.key);
    return is;
  }

  /** Returns true if the deleted key was a queue entry. */
  gone(key: ByteString): boolean {
    return this.#entries.delete(key);
  }
}
