import {
  type CallOptions,
  type Client,
  type Compare,
  compare,
  type KeyValue,
  type Operation,
  op,
} from '@lockstep/client';
import { invalid } from '@lockstep/client/internal';
import type { FleetHost } from '../policy/fleet/fleet-host.ts';
import { ifValid, PolicyError } from '../policy/policy-error.ts';
import { isRun, type RegisteredHost, requestOf, slotOf } from '../policy/records/host-phases.ts';
import type { FleetKey, FleetKeys } from '../policy/records/keys.ts';
import type { GroupPolicy } from '../policy/records/policy-settings.ts';
import type { HistoryEntry, HostRecord } from '../policy/records/record-types.ts';
import { readHostOf } from '../policy/records/record-validators.ts';
import { decodeHost, encodeHost } from '../policy/records/stored-host.ts';
import { readGroup } from '../policy/records/stored-policies.ts';
import { hostJson } from '../policy/records/stored-spellings.ts';
import { withQueuePlace } from '../policy/steps/reboot-requests.ts';
import type { Step } from '../policy/steps/step.ts';
import type { FleetClock } from './fleet-clock.ts';
import { recordText } from './fleet-feed.ts';

/** A host and the revision of its record; 0 if there is no record. */
export interface StoredHost {
  readonly host: RegisteredHost | undefined;
  readonly revision: number;
}

export interface StepOptions extends CallOptions {
  /** Recorded in the history: an operator's name, `agent`, `coordinator` or `fleetlock`. */
  readonly by: string;
  readonly if?: readonly Compare[] | undefined;
  readonly also?: readonly Operation<unknown>[] | undefined;
}

export interface PoliciesOptions extends CallOptions {
  /**
   * Called for each group with an unreadable policy. No host reboots until all policies are
   * readable.
   */
  readonly onUnreadable?: ((group: string, why: string) => void) | undefined;
}

export interface WrittenHost {
  readonly isWritten: true;
  readonly host: RegisteredHost;
  readonly revision: number;
}

/**
 * The result of a write. `isConditionFalse`: a condition of `StepOptions.if` failed; otherwise the
 * record has changed.
 */
export type WriteOutcome =
  WrittenHost | { readonly isWritten: false; readonly isConditionFalse: boolean };

/**
 * Reads and writes the records of a fleet. Each write of a host compares the revision of its
 * record.
 */
export class FleetStore {
  readonly client: Client;
  readonly keys: FleetKeys;
  readonly clock: FleetClock;
  /** A sequence number for history keys, which keeps rows from the same millisecond in order. */
  #rows = 0;

  constructor(client: Client, keys: FleetKeys, clock: FleetClock) {
    this.client = client;
    this.keys = keys;
    this.clock = clock;
  }

  /**
   * Reads a host's record and its revision.
   * @throws InvalidError when the record is invalid, or any client error.
   */
  async read(id: string, call: CallOptions = {}): Promise<StoredHost> {
    const kv = await this.client.get(this.keys.host(id), call);
    if (kv === undefined) return { host: undefined, revision: 0 };
    return { host: parseHost(kv, id), revision: kv.modRevision };
  }

  /**
   * Returns the policy of a group; undefined if the group is not declared. @throws the same errors
   * as {@link read}.
   */
  async readPolicy(group: string, call: CallOptions = {}): Promise<GroupPolicy | undefined> {
    const kv = await this.client.get(this.keys.group(group), call);
    return kv === undefined ? undefined : rethrowAsInvalid(() => readGroup(recordText(kv)));
  }

  /**
   * Returns the policies of the declared groups by name, without those that cannot be read. @throws
   * any client error.
   */
  async readPolicies({
    onUnreadable,
    ...call
  }: PoliciesOptions = {}): Promise<ReadonlyMap<string, GroupPolicy>> {
    const policies = new Map<string, GroupPolicy>();
    for await (const { what, text } of this.records(this.keys.groups, call)) {
      if (what.kind !== 'group') continue;
      try {
        policies.set(what.group, readGroup(text));
      } catch (error) {
        if (!(error instanceof PolicyError)) throw error;
        onUnreadable?.(what.group, error.message);
      }
    }
    return policies;
  }

  /**
   * Yields the records of all hosts, and skips those that are invalid. @throws any client error.
   */
  async *hosts(call: CallOptions): AsyncGenerator<HostRecord> {
    for await (const { what, text } of this.records(this.keys.hosts, call)) {
      const record = what.kind === 'host' ? ifValid(() => readHostOf(what.host, text)) : undefined;
      if (record !== undefined) yield record;
    }
  }

  /** Yields the records under a prefix, skipping unrecognized keys. @throws any client error. */
  async *records(
    prefix: string,
    call: CallOptions,
  ): AsyncGenerator<{ readonly what: FleetKey; readonly text: string; readonly kv: KeyValue }> {
    for await (const kv of this.client.scan({ prefix }, call)) {
      const what = typeof kv.wireKey === 'string' ? this.keys.read(kv.wireKey) : undefined;
      if (what !== undefined) yield { what, text: recordText(kv), kv };
    }
  }

  /**
   * Writes a step if the record is unchanged.
   * @throws any client error. After an AmbiguousError the step may have been written: read the
   * record.
   */
  async write(stored: StoredHost, given: Step, options: StepOptions): Promise<WriteOutcome> {
    const step = withQueuePlace(stored.host?.phase, stored.revision, given);
    const { if: conditions = [], ...rest } = options;
    const { id } = step.host;
    const reply = await this.client.txn(
      {
        compare: [compare.modRevision(this.keys.host(id), '=', stored.revision), ...conditions],
        success: this.operations(step, rest),
        failure: [op.get(this.keys.host(id), { keysOnly: true })],
      },
      callOf(options),
    );
    const { revision } = reply.header;
    if (reply.succeeded) return { isWritten: true, host: step.host, revision };
    const now = reply.results[0].kv?.modRevision ?? 0;
    return { isWritten: false, isConditionFalse: now === stored.revision };
  }

  /**
   * Writes a coordinator's step if the record hasn't changed since the fleet read it. @throws the
   * same errors as {@link write}.
   */
  writeAsCoordinator(
    { decoded: host, revision }: FleetHost,
    make: (host: RegisteredHost) => Step,
    options: Omit<StepOptions, 'by'>,
  ): Promise<WriteOutcome> {
    return this.write({ host, revision }, make(host), { ...options, by: 'coordinator' });
  }

  /**
   * Reads the record and writes the step that `make` returns. Retries if the record changes in
   * between.
   * @param make returns the step, or undefined to write nothing.
   * @param known the record as the caller has last seen it. Saves the read if it leads to a write.
   * @returns undefined if nothing was written: `make` returned undefined, or a condition of
   * `options.if` is false.
   * @throws the error of `make` (a PolicyError as InvalidError), or any client error.
   */
  async change(
    id: string,
    make: (stored: StoredHost) => Step | undefined,
    options: StepOptions,
    known?: StoredHost,
  ): Promise<WrittenHost | undefined> {
    // Try the cached record first. It may be stale, so an error from `make` isn't conclusive.
    const guess = known && ifValid(() => make(known));
    const guessed = known && guess && (await this.write(known, guess, options));
    if (guessed?.isWritten) return guessed;
    for (;;) {
      options.signal?.throwIfAborted();
      const stored = await this.read(id, callOf(options));
      const step = rethrowAsInvalid(() => make(stored));
      if (step === undefined) return undefined;
      const outcome = await this.write(stored, step, options);
      if (outcome.isWritten) return outcome;
      if (outcome.isConditionFalse) return undefined;
    }
  }

  /**
   * Checks that the user may release a slot of the host, without writing. @throws DeniedError, or
   * any client error.
   */
  async checkRelease({ id, group }: RegisteredHost, call: CallOptions = {}): Promise<void> {
    const { keys } = this;
    // Use a condition that is never true. The store authorizes both branches of a transaction, so
    // this tests the permissions without writing.
    const never = compare.modRevision(keys.host(id), '<', 0);
    const written = [keys.pace(group), keys.fleetPace, keys.now(id)];
    await this.client.txn(
      { compare: [never], success: written.map((key) => op.delete(key)) },
      call,
    );
  }

  operations(
    step: Step,
    { by, also = [] }: Pick<StepOptions, 'by' | 'also'>,
  ): Operation<unknown>[] {
    const { keys } = this;
    const { host, failure, kind, reason, releases } = step;
    const slot = slotOf(host.phase) ?? releases;
    const record = hostJson(encodeHost(host));
    const operations: Operation<unknown>[] = [op.put(keys.host(host.id), record)];
    if (failure !== undefined) operations.push(this.failureRow(host, failure));
    if (releases !== undefined) {
      const pace = JSON.stringify({ grantedAt: releases.at, releasedAt: this.clock.now() });
      operations.push(op.put(keys.pace(host.group), pace), op.put(keys.fleetPace, pace));
    }
    if (step.endsManualReboot === true) operations.push(op.delete(keys.now(host.id)));
    if (kind !== undefined) {
      const request = requestOf(host.phase);
      // Prefer the blamed version for the history row, because a failed host may be back on its
      // previous version, or may never have left it.
      const version =
        failure?.version ??
        (kind === 'failed' || kind === 'done' ? undefined : request?.target) ??
        host.version;
      operations.push(
        this.historyRow({
          kind,
          at: this.clock.now(),
          by,
          host: host.id,
          group: host.group,
          name: host.name,
          grant: slot?.id,
          // A run says nothing about the version.
          version: isRun(host.phase) && failure === undefined ? undefined : version,
          reason: (reason ?? request?.reason) || undefined,
        }),
      );
    }
    return [...operations, ...also];
  }

  /** Returns the operation that records a failure. */
  failureRow(
    { id: host, group }: Pick<RegisteredHost, 'id' | 'group'>,
    { id, ...failure }: NonNullable<Step['failure']>,
  ): Operation<unknown> {
    return op.put(this.keys.failure(group, id), JSON.stringify({ ...failure, host, group }));
  }

  /**
   * Returns the operation that adds a history row. Keys start with the time, so rows sort by age.
   */
  historyRow(entry: HistoryEntry): Operation<unknown> {
    const time = String(entry.at).padStart(15, '0');
    const number = String(this.#rows++ % 1e6).padStart(6, '0');
    const suffix = Math.floor(this.client.clock.random() * 36 ** 6).toString(36);
    return op.put(`${this.keys.history}${time}-${number}-${suffix}`, JSON.stringify(entry));
  }
}

/** @throws InvalidError when the record is invalid. */
export function parseHost(kv: KeyValue, id: string): RegisteredHost {
  return decodeHost(rethrowAsInvalid(() => readHostOf(id, recordText(kv))));
}

/** Keeps only the options that the client accepts. */
export function callOf({ signal, timeoutMs }: CallOptions): CallOptions {
  return { signal, timeoutMs };
}

/** Converts a PolicyError to an InvalidError, which clients of the store expect. */
export function rethrowAsInvalid<Result>(run: () => Result): Result {
  try {
    return run();
  } catch (error) {
    throw error instanceof PolicyError ? invalid(error.message) : error;
  }
}
