import { answersDiffer } from './answers.ts';
import { Evidence } from './evidence.ts';
import type { Answer, Operation, Request, RequestOp, WatcherRecord } from './history.ts';
import { checkEndsOfLeases, earliestExpiries } from './lease-rules.ts';
import { hasWritten, Model } from './model.ts';
import { checkRealTime, type Placed } from './real-time.ts';
import { lineOf, Violation } from './violation.ts';

export interface LinearizabilityReport {
  readonly model: Model;
  /** The number of operations whose answers match the model. */
  readonly checked: number;
  /** The number of writes with unknown outcome that took effect. */
  readonly unknownWrites: number;
  readonly expiries: number;
  /** Revisions without an answer; their writes in the model are one possible explanation. */
  readonly guessed: ReadonlySet<number>;
}

/** The maximum number of attempts to explain revisions without an answer. */
const triesMax = 200_000;

/** The parts of a `History` that the checkers read. */
export interface Checked {
  readonly operations: readonly Operation[];
  readonly watchers: readonly WatcherRecord[];
  readonly foreign?: readonly number[];
  readonly firstRevision?: number;
}

/**
 * What wrote a revision: a client's operation, the expiry of a lease, or a write of foreign keys.
 */
type Cause =
  | { readonly type: 'operation'; readonly operation: Operation }
  | { readonly type: 'expiry'; readonly lease: string }
  | { readonly type: 'foreign' };

/** A revision without an answer, and the candidates that were not tried yet. */
interface Gap {
  readonly revision: number;
  readonly left: Cause[];
  /** Identifies the state before the revision and the operations used so far. */
  readonly place: string;
}

/**
 * Checks strict serializability (Herlihy and Wing, "Linearizability", 1990): one order of all
 * operations must explain every answer, and an operation that was called after another had returned
 * must come later. The revisions in the answers give this order. Only revisions without an answer
 * need a search, among operations with unknown outcome and leases that may have expired.
 * Serializable reads may return an old state, but not a future one.
 * @throws Violation; Error if the search exceeds its limit.
 */
export function checkLinearizable(history: Checked): LinearizabilityReport {
  let violation: Violation | undefined;
  for (const mode of searchModes) {
    try {
      return new Search(history, mode).run();
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      violation = error;
    }
  }
  throw violation;
}

interface SearchMode {
  /**
   * Also compare known writes with the evidence for their revision, which may refute an earlier
   * guess.
   */
  readonly checksAllWrites: boolean;
  /** Skip gaps that failed before in the same state. */
  readonly skipsFailedStates: boolean;
}

/**
 * The modes of the search. Each mode is used only if the previous one found no order. If a watch
 * received wrong events, the first mode finds no order, and the second leaves the report to the
 * watch rules. States that are equal now may differ in reads of past revisions; then only the last
 * and slowest mode finds an order.
 */
const searchModes: readonly SearchMode[] = [
  { checksAllWrites: true, skipsFailedStates: true },
  { checksAllWrites: false, skipsFailedStates: true },
  { checksAllWrites: false, skipsFailedStates: false },
];

class Search {
  readonly #model: Model;
  readonly #operations: readonly Operation[];
  readonly #writesByRevision = new Map<number, Operation>();
  /** Operations that wrote nothing, by the revision of their answer. */
  readonly #observers = new Map<number, Operation[]>();
  /**
   * Acknowledged revocations by revision. Their answer does not show whether the lease had keys, so
   * they may or may not have written.
   */
  readonly #revokes = new Map<number, Operation[]>();
  readonly #unknown: Operation[];
  readonly #foreign: ReadonlySet<number>;
  readonly #evidence: Evidence;
  /** Like `#placed`, indexed by the distance from the first revision. */
  readonly #seenAt: Float64Array;
  readonly #promises: ReadonlyMap<string, number>;
  readonly #placed: Cause[] = [];
  readonly #used = new Set<number>();
  readonly #guessed = new Set<number>();
  readonly #first: number;
  readonly #last: number;
  #deepest: { readonly revision: number; readonly violation: Violation } | undefined;

  /** States of gaps that failed. Leases that expired in another order lead to the same state. */
  readonly #failedStates = new Set<string>();
  readonly #mode: SearchMode;

  constructor({ operations, watchers, foreign, firstRevision = 1 }: Checked, mode: SearchMode) {
    this.#first = firstRevision;
    this.#model = new Model(firstRevision);
    this.#mode = mode;
    this.#foreign = new Set(foreign);
    this.#operations = operations;
    for (const operation of operations) this.#sort(operation);
    this.#unknown = operations.filter(
      ({ outcome, request }) => outcome.type === 'unknown' && writes(request),
    );
    this.#evidence = new Evidence(operations, watchers);
    const known = [
      ...this.#writesByRevision.keys(),
      ...this.#observers.keys(),
      ...this.#revokes.keys(),
    ];
    const least = Math.max(firstRevision, this.#evidence.last);
    this.#last = known.reduce((most, revision) => Math.max(most, revision), least);
    this.#seenAt = this.#firstSeen();
    this.#promises = earliestExpiries(operations);
  }

  run(): LinearizabilityReport {
    checkEndsOfLeases(this.#operations);
    this.#observe(this.#first);
    this.#assignAll();
    checkRealTime([...this.#allPlaced()], this.#first, this.#last);
    const causes = this.#placed.filter((cause) => cause !== undefined && cause.type !== 'foreign');
    const unknown = causes.filter(
      (cause) => cause.type === 'operation' && cause.operation.outcome.type === 'unknown',
    ).length;
    const expiries = causes.filter(({ type }) => type === 'expiry').length;
    const observers = [...this.#observers.values()].reduce((sum, all) => sum + all.length, 0);
    const revokes = [...this.#revokes.values()].flat().length;
    const revoked = causes.filter(
      (cause) =>
        cause.type === 'operation' &&
        cause.operation.request.type === 'revoke' &&
        cause.operation.outcome.type === 'ok',
    ).length;
    return {
      model: this.#model,
      checked: causes.length - unknown - expiries + observers + revokes - revoked,
      unknownWrites: unknown,
      expiries,
      guessed: this.#guessed,
    };
  }

  #sort(operation: Operation): void {
    const { outcome, request } = operation;
    if (outcome.type !== 'ok' || !hasPlace(request)) return;
    const { answer } = outcome;
    // A member that has not received any data yet is at revision 1, wherever its cluster began.
    const isEmpty = request.type === 'range' && request.isSerializable && outcome.revision === 1;
    const revision = isEmpty ? this.#first : outcome.revision;
    const least = this.#first + (hasWritten(answer) ? 1 : 0);
    if (!Number.isSafeInteger(revision) || revision < least) {
      throw new Violation(
        'revision',
        `${lineOf(operation)} returned a revision that does not exist`,
      );
    }
    if (request.type === 'revoke') return push(this.#revokes, revision, operation);
    if (!hasWritten(answer)) return push(this.#observers, revision, operation);
    const other = this.#writesByRevision.get(revision);
    if (other !== undefined) {
      throw new Violation(
        'one write per revision',
        `${revision} was returned by both ${lineOf(other)} and ${lineOf(operation)}`,
      );
    }
    this.#writesByRevision.set(revision, operation);
  }

  /**
   * Returns for each revision when an answer first proved its existence: the call of its write must
   * be earlier.
   */
  #firstSeen(): Float64Array {
    const seen = new Float64Array(this.#last - this.#first + 2).fill(Number.POSITIVE_INFINITY);
    const note = (revision: number, { returnedAt }: Operation): void => {
      const at = revision - this.#first;
      seen[at] = Math.min(seen[at] as number, returnedAt);
    };
    for (const [revision, operation] of this.#writesByRevision) note(revision, operation);
    for (const many of [this.#observers, this.#revokes]) {
      for (const [revision, all] of many) for (const one of all) note(revision, one);
    }
    for (let at = this.#last - this.#first - 1; at >= 0; at--) {
      seen[at] = Math.min(seen[at] as number, seen[at + 1] as number);
    }
    return seen;
  }

  /** Assigns a cause to every revision, in a depth-first search that backtracks to the last gap. */
  #assignAll(): void {
    const gaps: Gap[] = [];
    let tries = 0;
    while (this.#model.revision < this.#last) {
      const revision = this.#model.revision + 1;
      const known = this.#knownAt(revision);
      if (known !== undefined) {
        if (this.#assign(revision, known, false)) continue;
      } else {
        const place = this.#mode.skipsFailedStates ? this.#placeOf(revision) : '';
        const left = this.#failedStates.has(place) ? [] : this.#candidates(revision);
        gaps.push({ revision, left, place });
        this.#guessed.add(revision);
      }
      for (;;) {
        const gap = gaps.at(-1);
        if (gap === undefined) throw this.#failure(revision);
        this.#takeBackTo(gap.revision - 1);
        const next = gap.left.shift();
        if (next === undefined) {
          this.#note(
            gap.revision,
            'every write has a cause',
            `no request or lease explains revision ${gap.revision}`,
          );
          gaps.pop();
          if (this.#mode.skipsFailedStates) this.#failedStates.add(gap.place);
          continue;
        }
        if (++tries > triesMax) {
          throw new Error(`the checker stopped after ${triesMax} tries at revision ${revision}`);
        }
        if (this.#assign(gap.revision, next, true)) break;
      }
    }
  }

  #placeOf(revision: number): string {
    const used = [...this.#used].sort((one, other) => one - other).join();
    return `${revision} ${used} ${this.#model.digest}`;
  }

  #knownAt(revision: number): Cause | undefined {
    const operation = this.#writesByRevision.get(revision);
    if (operation !== undefined) return { type: 'operation', operation };
    if (this.#foreign.has(revision)) return { type: 'foreign' };
    const { leases } = this.#model;
    const revoke = this.#revokes
      .get(revision)
      ?.find(({ request }) => request.type === 'revoke' && leases.includes(request.lease));
    return revoke === undefined ? undefined : { type: 'operation', operation: revoke };
  }

  /** Returns possible causes of a revision without an answer, the likeliest first. */
  #candidates(revision: number): Cause[] {
    const seenAt = this.#seenAt[revision - this.#first] as number;
    const operations = this.#unknown.filter(
      ({ id, calledAt, request }) =>
        !this.#used.has(id) && calledAt <= seenAt && this.#evidence.allows(revision, request),
    );
    const promised = (lease: string): number => this.#promises.get(lease) ?? 0;
    const missed = new Map(
      this.#model.leases.map((lease) => [
        lease,
        Math.min(...this.#model.keysOf(lease).map((key) => this.#evidence.missedAt(key, revision))),
      ]),
    );
    // Start with leases whose keys are missing earliest in later reads.
    const leases = this.#model.leases
      .filter((lease) => promised(lease) <= seenAt)
      .sort(
        (one, other) =>
          (missed.get(one) ?? 0) - (missed.get(other) ?? 0) || promised(one) - promised(other),
      );
    return [
      ...operations.map((operation): Cause => ({ type: 'operation', operation })),
      ...leases.map((lease): Cause => ({ type: 'expiry', lease })),
    ];
  }

  /**
   * Runs a cause at a revision. Returns false without changes if its answer differs, or if the
   * evidence contradicts a guess. Known writes are compared with the evidence only after a guess,
   * because otherwise the watch rules give a better report.
   */
  #assign(revision: number, cause: Cause, isGuess: boolean): boolean {
    const answer = this.#runCause(cause);
    const hasRun = this.#model.revision === revision;
    const fault =
      this.#faultOf(revision, cause, answer) ??
      (isGuess || (this.#mode.checksAllWrites && this.#guessed.size > 0)
        ? this.#evidenceFault(revision)
        : undefined);
    if (!hasRun) {
      if (fault !== undefined) this.#note(revision, 'linearizability', fault);
      return false;
    }
    if (fault === undefined && this.#observe(revision)) {
      this.#placed[revision - this.#first] = cause;
      if (cause.type === 'operation') this.#used.add(cause.operation.id);
      return true;
    }
    if (fault !== undefined) this.#note(revision, 'linearizability', fault);
    this.#model.undo();
    return false;
  }

  #runCause(cause: Cause): Answer {
    if (cause.type === 'foreign') {
      this.#model.skipRevision();
      return { type: 'done' };
    }
    if (cause.type === 'expiry') {
      this.#model.endLease(cause.lease);
      return { type: 'done' };
    }
    const { request } = cause.operation;
    if (request.type === 'revoke') {
      this.#model.endLease(request.lease);
      return { type: 'done' };
    }
    return this.#model.run(request as RequestOp);
  }

  #faultOf(revision: number, cause: Cause, answer: Answer): string | undefined {
    if (cause.type !== 'operation' || cause.operation.outcome.type !== 'ok') return undefined;
    const difference = answersDiffer(cause.operation.outcome.answer, answer);
    if (difference === undefined) return undefined;
    return `${lineOf(cause.operation)}, where ${difference} at revision ${revision}`;
  }

  #evidenceFault(revision: number): string | undefined {
    return this.#evidence.faultOf(revision, this.#model.events(revision));
  }

  /** Checks the operations that returned this revision without writing. */
  #observe(revision: number): boolean {
    for (const operation of this.#revokes.get(revision) ?? []) {
      const { request } = operation;
      if (request.type !== 'revoke' || !this.#model.leases.includes(request.lease)) continue;
      const rest = `${lineOf(operation)}, but the lease still has keys at revision ${revision}`;
      this.#note(revision, 'lease', rest);
      return false;
    }
    for (const operation of this.#observers.get(revision) ?? []) {
      const { outcome, request } = operation;
      if (outcome.type !== 'ok') continue;
      const isRead = request.type === 'range';
      // A transaction that wrote nothing leaves the model unchanged.
      const due = isRead ? this.#model.read(request) : this.#model.run(request as RequestOp);
      const wrote = this.#model.revision > revision;
      if (wrote) this.#model.undo();
      const difference = wrote ? 'it should have written' : answersDiffer(outcome.answer, due);
      if (difference === undefined) continue;
      const fault = `${lineOf(operation)}, where ${difference} at revision ${revision}`;
      this.#note(revision, 'linearizability', fault);
      if (revision === this.#first) throw this.#failure(revision);
      return false;
    }
    return true;
  }

  #takeBackTo(revision: number): void {
    while (this.#model.revision > revision) {
      const cause = this.#placed[this.#model.revision - this.#first];
      if (cause?.type === 'operation') this.#used.delete(cause.operation.id);
      this.#placed.length = this.#model.revision - this.#first;
      this.#model.undo();
    }
  }

  #note(revision: number, rule: string, message: string): void {
    if (this.#deepest !== undefined && this.#deepest.revision >= revision) return;
    this.#deepest = { revision, violation: new Violation(rule, message) };
  }

  #failure(revision: number): Violation {
    const fallback = new Violation(
      'every write has a cause',
      `no request or lease explains revision ${revision}`,
    );
    return this.#deepest?.violation ?? fallback;
  }

  *#allPlaced(): Generator<Placed> {
    for (const [at, cause] of this.#placed.entries()) {
      if (cause?.type === 'operation') {
        yield { operation: cause.operation, revision: this.#first + at, wrote: true, isOld: false };
      }
    }
    const written = new Set(
      this.#placed.map((cause) => (cause?.type === 'operation' ? cause.operation : undefined)),
    );
    for (const [revision, all] of this.#revokes) {
      for (const operation of all) {
        if (!written.has(operation)) yield { operation, revision, wrote: false, isOld: false };
      }
    }
    for (const [revision, all] of this.#observers) {
      for (const operation of all) {
        const { request } = operation;
        const isOld = request.type === 'range' && request.isSerializable === true;
        yield { operation, revision, wrote: false, isOld };
      }
    }
  }
}

function hasPlace({ type }: Request): boolean {
  return ['range', 'put', 'delete', 'txn', 'revoke'].includes(type);
}

function writes(request: Request): boolean {
  if (request.type === 'txn') return [...request.success, ...request.failure].some(writes);
  return ['put', 'delete', 'revoke'].includes(request.type);
}

function push(map: Map<number, Operation[]>, revision: number, operation: Operation): void {
  const all = map.get(revision) ?? [];
  all.push(operation);
  map.set(revision, all);
}
