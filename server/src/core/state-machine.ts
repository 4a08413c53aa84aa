import type { Alarm, ByteString, LeaseId } from '@lockstep/client/protocol';
import { AuthTable } from './auth/auth-table.ts';
import { unreachable } from './base/assert.ts';
import { crc32c } from './base/crc32c.ts';
import { finish, type Steps } from './base/pausable-work.ts';
import { AlarmTable } from './cluster/alarm-table.ts';
import {
  advanceArchivesSince,
  archiveSince,
  type Build,
  checkSupported,
  documentChecksSince,
  epochsVersionMin,
  leaseUserSince,
  longCommandsSince,
  ownSchemasSince,
  perUserEvictionSince,
  promotionsSince,
  schemasSince,
  thisBuild,
} from './cluster/cluster-version.ts';
import { HashCheck } from './cluster/hash-check.ts';
import { type MemberRecord, MemberTable } from './cluster/member-table.ts';
import { newHistory, withTerm } from './cluster/store-lineage.ts';
import { type Command, type Envelope, needsSpace, type Origin } from './commands/command.ts';
import { decodeCommand, versionOf } from './commands/command-codec.ts';
import { needsDocumentCheck } from './commands/document-guard.ts';
import { leaseRefusal, mayRead, staleAuthRefusal } from './commands/permission-recheck.ts';
import { type Refusal, type Reply, replyBytes, storedReply } from './commands/reply.ts';
import { ReplyTable } from './commands/reply-table.ts';
import { SchemaGuard } from './commands/schema-guard.ts';
import { spanAt, spanOf } from './key-spans.ts';
import { LeaseTable } from './lease/lease-table.ts';
import { pairsIn } from './messages/reply-pairs.ts';
import { deleteRangeMessage } from './messages/requests.ts';
import { type Events, type KeyRange, type KeyValue, noLease, type TxnReply } from './model.ts';
import { Archive } from './mvcc/archive.ts';
import { unknownOrigin, type WriteOrigin } from './mvcc/key-value.ts';
import { MvccStore, type RevisionRefusal } from './mvcc/store.ts';
import { resultBytesMin, type StoreTxn } from './mvcc/store-txn.ts';
import type { ViewReading } from './mvcc/store-view.ts';
import { runPut, runTxn, singlePutRefusal, txnKeysReadMax } from './mvcc/txn.ts';
import { YieldBudget } from './mvcc/yield-budget.ts';
import type { MembershipChange } from './raft/membership.ts';
import {
  MachineImage,
  type MachineTables,
  type Watermarks,
  watermarksMessage,
} from './state-snapshot.ts';

export interface ApplyResult {
  readonly origin: Origin;
  readonly reply: Reply;
  /** The store revision after the command. */
  readonly revision: number;
  /**
   * The key versions that the command wrote, in order. When several leases expire together, each
   * has its own revision.
   */
  readonly events: Events;
}

interface RunResult {
  readonly reply: Reply;
  readonly events: Events;
  /** For a retry that gets its stored reply, the revision of the original run. */
  readonly revision?: number;
}

/**
 * A write sweeps one compacted event for each this many bytes that it adds. Otherwise a member that
 * replays a log would refill its store much faster than the background sweep frees it.
 */
const bytesPerSweptEvent = 64;

const noEvents: Events = [];
const schemaCheckRefusal: RunResult = {
  reply: { type: 'refused', code: 'schema_check_old' },
  events: noEvents,
};

/** The replicated state machine. The same log entries produce the same state on every member. */
export class Machine {
  readonly leases = new LeaseTable();
  readonly store = new MvccStore(this.leases);
  readonly archive = new Archive();
  readonly members = new MemberTable();
  readonly replies = new ReplyTable<Reply>();
  readonly alarms = new AlarmTable();
  readonly hashCheck = new HashCheck();
  readonly auth = new AuthTable();
  readonly #schemas = new SchemaGuard(this.store);
  history = newHistory;
  marks: Watermarks = watermarksMessage.empty;
  /**
   * Operation counters for metrics. They are carried over to the new state machine when a snapshot
   * is installed.
   */
  counts = new MachineCounts();
  /**
   * Returns the memory that the ranges of a write transaction may take. It can differ between
   * members, because it never affects a reply that is small enough to be recorded.
   */
  resultBytesMax = (): number => resultBytesMin;
  readonly build: Build;
  #clusterVersion: number;

  /** @param build determines the cluster version of a new cluster: the lowest supported one. */
  constructor(members: readonly MemberRecord[] = [], build = thisBuild) {
    this.build = build;
    this.#clusterVersion = build.versions.lowest;
    for (const record of members) this.members.set(record);
  }

  /**
   * Estimated memory of the state, to which the quota applies: keys, their history, the archive and
   * leases.
   */
  get stateBytes(): number {
    return this.store.stateBytes + this.archive.bytes + this.leases.bytes;
  }

  /** The part of {@link stateBytes} that no compaction can free. */
  get liveBytes(): number {
    return this.store.liveBytes + this.leases.bytes;
  }

  /** See {@link MvccStore.retainedBytes}. */
  get retainedBytes(): number {
    return this.store.retainedBytes;
  }

  get clusterVersion(): number {
    return this.#clusterVersion;
  }

  /**
   * Ignores a lower version.
   * @throws ClusterVersionError if this build does not support the version.
   */
  raiseClusterVersion(version: number): void {
    if (version <= this.#clusterVersion) return;
    checkSupported(this.build.versions, version);
    this.#clusterVersion = version;
  }

  /**
   * Records the revision at which each term starts. Call it with an entry's term before applying
   * the entry.
   */
  reachTerm(term: number): void {
    if (this.#clusterVersion < epochsVersionMin) return;
    this.history = withTerm(this.history, term, this.store.writtenRevision + 1);
  }

  /**
   * Applies the payload of the `command` entry at `index`.
   * @throws DecodeError if this build does not support the command, ClusterVersionError if it does
   * not support the new cluster version. The member must then stop.
   */
  apply(payload: Uint8Array, index: number): ApplyResult {
    const applied = finish(this.applySteps(payload, index, this.pace()));
    this.store.publish();
    return applied;
  }

  /**
   * Like {@link apply}, but pausable. The caller must call `store.publish()` to make the writes
   * visible.
   */
  *applySteps(payload: Uint8Array, index: number, pace: YieldBudget): Steps<ApplyResult> {
    const envelope = decodeCommand(payload, this.build.versions.highest);
    // Reject a command that needs a higher cluster version. Members never propose one, but every
    // member that can decode it would reject it alike.
    const tooOld = versionOf(payload) > this.#clusterVersion ? 'cluster_too_old' : undefined;
    const code = tooOld ?? staleAuthRefusal(this.auth.state, envelope);
    const { origin } = envelope;
    if (code !== undefined) {
      // This rejection isn't stored in the reply table, so the client can retry.
      const reply = { type: 'refused', code } as const;
      return { origin, reply, revision: this.store.revision, events: noEvents };
    }
    this.archive.noteTime(envelope.proposedAt, this.store);
    const { store } = this;
    const bytesBefore = store.stateBytes;
    const ran = yield* this.#runOnce(envelope, index, pace);
    if (store.hasGarbage)
      yield* store.sweepInSteps(Math.ceil((store.stateBytes - bytesBefore) / bytesPerSweptEvent));
    const { reply, events, revision = store.writtenRevision } = ran;
    this.#schemas.written(events);
    const time = events.at(0)?.writtenAt ?? 0;
    if (time > this.marks.time && this.#clusterVersion >= epochsVersionMin)
      this.marks = { ...this.marks, time };
    return { origin, reply, revision, events };
  }

  pace(): YieldBudget {
    return new YieldBudget(this.build.keysPerStep);
  }

  /** Updates the member table. Raft itself tracks the voters. */
  applyMembership(change: MembershipChange): void {
    for (const { action, member } of change.changes) {
      if (action === 'remove') this.members.remove(member);
      else if (action === 'addVoter') this.members.clearPromotion(member);
    }
    if (change.context === '') return;
    // The cast is safe: the context was written by the proposing member, not by a user.
    const record = JSON.parse(change.context) as MemberRecord;
    if (this.members.get(record.memberId) === undefined) this.members.set(record);
  }

  *#runOnce(envelope: Envelope, index: number, pace: YieldBudget): Steps<RunResult> {
    const { once } = envelope;
    if (once === undefined) return yield* this.#run(envelope, index, pace);
    const user = this.auth.state.enabled ? (envelope.authInfo?.user ?? '') : undefined;
    const known = this.replies.begin(once, index, user);
    if (known.outcome === 'replay') {
      const { revision } = known;
      if (mayRead(this.auth.state, envelope, known.reply, this.#clusterVersion >= ownSchemasSince))
        return { ...known, events: noEvents };
      return { reply: { type: 'refused', code: 'reply_evicted', revision }, events: noEvents };
    }
    if (known.outcome === 'refused') {
      const { code, revision } = known;
      return { reply: { type: 'refused', code, revision }, events: noEvents };
    }
    const ran = yield* this.#run(envelope, index, pace);
    // Don't store this reply: the service revalidates the write and proposes it again with the same
    // sequence number.
    if (ran === schemaCheckRefusal) return ran;
    const { writtenRevision } = this.store;
    this.replies.record(once, ran.reply, writtenRevision, replyBytes(ran.reply), storedReply);
    return ran;
  }

  *#run(envelope: Envelope, index: number, pace: YieldBudget): Steps<RunResult> {
    const { command } = envelope;
    const denied = leaseRefusal(this.auth.state, this.leases, envelope);
    if (denied !== undefined) return { reply: this.#refusal(denied), events: noEvents };
    if (needsSpace(command) && this.alarms.has('nospace')) {
      return { reply: { type: 'refused', code: 'no_space' }, events: noEvents };
    }
    switch (command.type) {
      case 'put':
      case 'deleteRange':
      case 'txn': {
        if (this.#clusterVersion >= schemasSince && this.#schemas.needsCheck(envelope))
          return schemaCheckRefusal;
        if (this.#clusterVersion >= documentChecksSince && needsDocumentCheck(this.store, envelope))
          return schemaCheckRefusal;
        const txn = this.store.begin(pace, this.#originOf(envelope), this.resultBytesMax());
        const reply = yield* this.#write(command, txn);
        return { reply, events: this.store.end(txn) };
      }
      case 'leaseRevoke':
        return yield* this.#revoke(this.leases.revoke(command.id), pace, this.#originOf(envelope));
      case 'leaseExpire':
        return yield* this.#expire(command, pace, this.#originOf(envelope));
      case 'archive': {
        const refused = yield* this.archive.run(this.store, command, pace);
        return { reply: this.#doneOrRefusal(refused), events: noEvents };
      }
      case 'advance':
        return { reply: yield* this.#advance(command.revision, envelope, pace), events: noEvents };
      case 'expireArchive':
        yield* this.archive.expire(command.time, pace);
        return { reply: { type: 'done' }, events: noEvents };
      case 'erase':
        yield* this.#erase(command, index, pace);
        return { reply: { type: 'done' }, events: noEvents };
      default:
        return { reply: this.#runSingleStep(command, envelope, index), events: noEvents };
    }
  }

  /**
   * Erases a range's past values from the archive and from stored replies. The proposer has already
   * moved them from the store to the archive.
   */
  *#erase(range: KeyRange, index: number, pace: YieldBudget): Steps<void> {
    yield* this.archive.erase(range, pace);
    const spans = [spanOf(range)];
    const isErased = ({ key }: KeyValue): boolean => spanAt(spans, key) !== undefined;
    yield* this.replies.keepOnlyRevisions((reply) => pairsIn(reply).some(isErased), pace);
    this.marks = { ...this.marks, erasedIndex: index };
  }

  #originOf({ proposedAt, authInfo }: Envelope): WriteOrigin {
    // At older cluster versions the log has no time, and snapshots have no authors.
    if (proposedAt === 0) return unknownOrigin;
    const user = authInfo?.user ?? '';
    const writtenAt = Math.max(proposedAt, this.marks.time);
    // Reuse the name string from the user's record, so that all key versions share one copy.
    return { writtenAt, author: this.auth.state.user(user)?.name ?? user };
  }

  *#write(
    command: Extract<Command, { type: 'put' | 'deleteRange' | 'txn' }>,
    txn: StoreTxn,
  ): Steps<Reply> {
    if (command.type === 'put') {
      const refused = singlePutRefusal(this.store, command);
      if (refused !== undefined) return this.#refusal(refused);
      this.counts.puts++;
      return { type: 'put', ...runPut(this.store, txn, command) };
    }
    if (command.type === 'deleteRange') {
      this.counts.deletes++;
      return { type: 'deleteRange', ...(yield* txn.deleteRange(command)) };
    }
    const keysReadMax =
      this.#clusterVersion >= longCommandsSince ? txnKeysReadMax : Number.POSITIVE_INFINITY;
    const outcome = yield* runTxn(this.store, txn, command, keysReadMax);
    if ('refused' in outcome) return this.#refusal(outcome.refused);
    this.counts.txn(outcome.reply);
    return { type: 'txn', ...outcome.reply };
  }

  #refusal(code: Refusal['code']): Refusal {
    if (code !== 'compacted') return { type: 'refused', code };
    return { type: 'refused', code, compactRevision: this.store.compactRevision };
  }

  #doneOrRefusal(refused: Refusal['code'] | undefined): Reply {
    return refused === undefined ? { type: 'done' } : this.#refusal(refused);
  }

  /**
   * Clears the archive after a successful manual compaction, so that compacting also frees memory
   * and removes leaked secrets.
   */
  #discardArchive(refused: RevisionRefusal | undefined, now: number): Reply {
    if (refused === undefined) {
      this.archive.clear(this.store, now);
      // Resets a timestamp left by a clock that was far ahead.
      this.marks = { ...this.marks, time: Math.min(this.marks.time, now) };
    }
    return this.#doneOrRefusal(refused);
  }

  *#advance(revision: number, { proposedAt }: Envelope, pace: YieldBudget): Steps<Reply> {
    const { store, archive } = this;
    if (this.#clusterVersion < advanceArchivesSince)
      return this.#discardArchive(store.advance(revision), proposedAt);
    if (revision <= store.compactRevision) return this.#refusal('compacted');
    const past = Math.min(revision, store.revision);
    yield* archive.run(store, { revision: past, stepsMax: Infinity, bytesMax: Infinity }, pace);
    return this.#doneOrRefusal(revision > past ? store.advance(revision) : undefined);
  }

  /**
   * Compacts all history, and continues at a higher revision. Only for a new cluster with the data
   * of another one.
   */
  continueAt(revision: number): void {
    const { store, archive } = this;
    const isArchived = this.#clusterVersion >= archiveSince;
    const all = { revision: store.revision, stepsMax: Infinity, bytesMax: Infinity };
    if (isArchived) finish(archive.run(store, all, this.pace()));
    store.continueAt(revision);
    if (!isArchived) archive.clear(store);
  }

  /** All keys of a lease are deleted at one revision. */
  *#revoke(
    keys: readonly ByteString[] | undefined,
    pace: YieldBudget,
    origin: WriteOrigin,
  ): Steps<RunResult> {
    if (keys === undefined) return { reply: this.#refusal('lease_not_found'), events: noEvents };
    this.counts.leasesRevoked++;
    const txn = this.store.begin(pace, origin);
    for (const key of keys) yield* txn.deleteRange(deleteRangeMessage.of({ key }));
    return { reply: { type: 'done' }, events: this.store.end(txn) };
  }

  /** Each expired lease has its own revision, as if it had been revoked separately. */
  *#expire(
    command: Extract<Command, { type: 'leaseExpire' }>,
    pace: YieldBudget,
    origin: WriteOrigin,
  ): Steps<RunResult> {
    let written = 0;
    for (const mark of command.marks) {
      const keys = this.leases.expire(mark);
      if (keys === undefined) continue;
      this.counts.leasesExpired++;
      const revoked = yield* this.#revoke(keys, pace, origin);
      written += revoked.events.length;
    }
    return { reply: { type: 'done' }, events: this.store.events.last(written) };
  }

  #runSingleStep(
    command: Exclude<
      Command,
      {
        type:
          | 'put'
          | 'deleteRange'
          | 'txn'
          | 'leaseRevoke'
          | 'leaseExpire'
          | 'archive'
          | 'advance'
          | 'expireArchive'
          | 'erase';
      }
    >,
    { origin, authInfo, proposedAt }: Envelope,
    index: number,
  ): Reply {
    switch (command.type) {
      case 'compact':
        return this.#discardArchive(this.store.compact(command.revision), proposedAt);
      case 'leaseGrant': {
        const id = command.id === noLease ? this.#unusedLeaseId(origin) : command.id;
        const user = this.#clusterVersion >= leaseUserSince ? (authInfo?.user ?? '') : '';
        const record = this.leases.grant({ id, ttl: command.ttl, renewals: index, user });
        if (record === undefined) return this.#refusal('lease_exists');
        this.counts.leasesGranted++;
        return { type: 'leaseGrant', id, ttl: record.ttl };
      }
      case 'leaseRenew':
        return {
          type: 'leaseRenew',
          ttls: command.ids.map((id) => this.#renew(id)),
        };
      case 'leaseCheckpoint':
        for (const { mark, remaining } of command.checkpoints) {
          this.leases.checkpoint(mark, remaining);
        }
        return { type: 'done' };
      case 'registerClient': {
        const clientId = idOf(origin);
        this.replies.register(clientId, index, authInfo?.user, {
          sharesByUser: this.#clusterVersion >= perUserEvictionSince,
        });
        return { type: 'registerClient', clientId };
      }
      case 'raiseAlarm': {
        const { type: _, ...raised } = command;
        this.alarms.raise(raised);
        return { type: 'done' };
      }
      case 'clearAlarm':
        return { type: 'clearAlarm', alarms: this.#clearAlarms(command) };
      case 'hashCheck':
        this.hashCheck.begin(index);
        return { type: 'hashCheck', check: index };
      case 'hashReport': {
        this.#applyHashReport(command);
        return { type: 'done' };
      }
      case 'register': {
        const { type: _, ...record } = command;
        const isRemoved = this.members.get(record.memberId) === undefined;
        if (isRemoved && this.#clusterVersion >= promotionsSince) {
          // The member was removed after it had sent this request. Ids of removed members are never
          // reused.
          return { type: 'register', refused: { registeredDirectory: '' } };
        }
        return { type: 'register', refused: this.members.register(record) };
      }
      case 'auth':
        return this.#doneOrRefusal(this.auth.apply(command.change));
      case 'raiseClusterVersion':
        this.raiseClusterVersion(command.version);
        return { type: 'done' };
      case 'beginHistory':
        if (this.history.id === '') this.history = { ...this.history, id: idOf(origin) };
        return { type: 'done' };
      default:
        return unreachable(command);
    }
  }

  #renew(id: LeaseId): number {
    const record = this.leases.renew(id);
    if (record === undefined) return 0;
    this.counts.leasesRenewed++;
    return record.ttl;
  }

  #applyHashReport(report: Extract<Command, { type: 'hashReport' }>): void {
    const members = this.reporters();
    const differing = this.hashCheck.report(report, members);
    for (const memberId of differing) {
      if (this.alarms.raise({ memberId, alarm: 'corrupt' })) this.counts.hashMismatches++;
    }
    if (this.hashCheck.hasAgreed(report.check, members)) this.counts.hashChecksPassed++;
  }

  /** Returns the IDs of the members expected to report a state hash: those that have started. */
  reporters(): string[] {
    const started = this.members
      .list()
      .filter(({ name }) => name !== '' || this.#clusterVersion < promotionsSince);
    return started.map(({ memberId }) => memberId);
  }

  #clearAlarms(command: Extract<Command, { type: 'clearAlarm' }>): readonly Alarm[] {
    return this.alarms.clear({
      memberId: command.memberId === '' ? undefined : command.memberId,
      alarm: command.alarm === '' ? undefined : command.alarm,
    });
  }

  /** Generates a lease ID from the proposal's unique origin, skipping IDs that are in use. */
  #unusedLeaseId(origin: Origin): LeaseId {
    let id = BigInt(idOf(origin));
    while (id === 0n || this.leases.has(String(id))) id++;
    return String(id);
  }

  /**
   * Returns a stand-in at the same revision, with the members, users and alarms, but without the
   * keys, leases and replies that take the memory.
   */
  withoutData(): Machine {
    const machine = new Machine(this.members.list(), this.build);
    machine.raiseClusterVersion(this.#clusterVersion);
    machine.store.restored(this.store.revision, this.store.compactRevision);
    machine.alarms.restore(this.alarms.list());
    machine.hashCheck.restore(this.hashCheck.view());
    machine.auth.restore(this.auth.state);
    machine.history = this.history;
    machine.marks = this.marks;
    return machine;
  }

  /** Returns a point-in-time view of the state for serializing. The caller must release it. */
  image(): MachineImage {
    return new MachineImage(this.tables('once'));
  }

  /**
   * Returns the present state. Later changes do not affect it. The caller must release its store.
   */
  tables(reading: ViewReading = 'repeatedly'): MachineTables {
    return {
      clusterVersion: this.#clusterVersion,
      store: this.store.view(reading),
      archive: this.archive.view(),
      leases: this.leases.view(),
      replies: this.replies.view(),
      members: this.members.list(),
      alarms: this.alarms.list(),
      hashCheck: this.hashCheck.view(),
      auth: this.auth.state,
      history: this.history,
      marks: this.marks,
    };
  }

  /**
   * Returns a checksum of the whole state, which is the same on all members at the same applied
   * index. Slow: reads the whole state.
   */
  hash(): number {
    const image = this.image();
    let hash = 0;
    for (const chunk of image.chunks()) hash = crc32c(chunk, 0, chunk.length, hash);
    return hash;
  }
}

function idOf(origin: Origin): string {
  const incarnation = BigInt(origin.incarnation) & 0x3fff_ffffn;
  return String((incarnation << 32n) | (BigInt(origin.sequence) & 0xffff_ffffn));
}

/** Number of operations since the process started. Not part of the replicated state. */
class MachineCounts {
  puts = 0;
  ranges = 0;
  deletes = 0;
  txns = 0;
  leasesGranted = 0;
  leasesRenewed = 0;
  leasesRevoked = 0;
  leasesExpired = 0;
  hashChecksPassed = 0;
  hashMismatches = 0;

  txn(reply: TxnReply): void {
    this.txns++;
    this.#operations(reply);
  }

  #operations({ results }: TxnReply): void {
    for (const result of results) {
      if (result.type === 'put') this.puts++;
      else if (result.type === 'range') this.ranges++;
      else if (result.type === 'deleteRange') this.deletes++;
      else this.#operations(result.reply);
    }
  }
}
