import type { LeaseId } from '@lockstep/client/protocol';
import { platform, sessionChannel } from '#platform';
import type { Client } from '../client.ts';
import { type Clock, systemClock } from '../clock.ts';
import { addSession, tasksOf } from '../connection/life-cycle.ts';
import type { Guard, GuardedLease } from '../connection/platform.ts';
import { wireOf } from '../connection/wire.ts';
import {
  AmbiguousError,
  ClosedError,
  DeniedError,
  invalid,
  LeaseLostError,
  UnauthenticatedError,
} from '../errors.ts';
import { checkedOptions, type OptionRules, rule } from '../option-rules.ts';
import { checkTtl } from '../option-warnings.ts';
import { type KeepAliveEvents, KeepAliveLoop } from './keep-alive.ts';
import { type LeaseHold, LeaseHolds } from './lease-holds.ts';
import type { KeyRead } from './lease-renewer.ts';
import { Lifetime, momentOf } from './lifetime.ts';
import { SessionSupply } from './session-supply.ts';

/** `undefined` stands apart, because the words of an option are listed from unions of strings alone. */
type KeepAliveOption =
  | {
      /**
       * `loop` renews the lease in the event loop of this thread. `worker` (Node only) also uses a worker thread
       * with its own connection, for programs that block their event loop for longer than the TTL. If the client's `tls` or
       * `auth` is a function, the thread gets new values only while the event loop runs. A process has one such thread at most.
       *
       * By default, only a job uses the thread, and only while its task runs.
       */
      readonly keepAlive?: 'loop' | 'worker';
    }
  | { readonly keepAlive?: undefined };

export interface LeaseOptions extends Pick<KeepAliveOption, 'keepAlive'> {
  /** Time to live of the lease in whole seconds. The cluster may grant more: its minimum TTL applies. Default 10. */
  readonly ttl?: number | undefined;
  /**
   * Margin before the lease expires at which the session is treated as lost, in milliseconds. Default: a tenth of the
   * TTL, but at least 500.
   */
  readonly marginMs?: number | undefined;
  /**
   * Additional lifetime of the lease in milliseconds. After a loss, other clients acquire its locks this much later,
   * which protects resources that do not support fencing. Does not delay a release or {@link Session.close}. Default
   * 0.
   */
  readonly handoverDelayMs?: number | undefined;
  /**
   * Node only: revokes the lease as soon as this process has died, also by `kill -9`, so that its
   * locks are free after `handoverDelayMs` and not after the TTL. Starts one small process for the
   * client. A request that the dead process has already sent may then overlap with the next
   * holder. Default false.
   *
   * The TTL still applies in these cases:
   * - The host fails, or this process is only suspended.
   * - The small process is killed too, as when a container ends or systemd kills a whole service.
   * - No member answers within 5 seconds.
   * - A child process still runs after 5 seconds. A later process of the same terminal or
   *   supervisor can be mistaken for a child.
   *
   * Children are found only on Linux. `detached` children and containers are never found.
   */
  readonly releaseOnDeath?: boolean | undefined;
}

export interface SessionOptions extends LeaseOptions {
  /** Cancels {@link Session.open}. */
  readonly signal?: AbortSignal | undefined;
  /** Timeout of {@link Session.open} in milliseconds. Default: the client's `callTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
}

export const leaseOptionRules: OptionRules<LeaseOptions> = {
  ttl: rule.ttl,
  marginMs: rule.orText(rule.delayMs),
  handoverDelayMs: rule.orText(rule.delayMs),
  releaseOnDeath: rule.flag,
  keepAlive: rule.oneOf('loop', 'worker'),
};
const optionRules: OptionRules<SessionOptions> = {
  ...leaseOptionRules,
  signal: rule.signal,
  timeoutMs: rule.ms,
};
export const ttlDefault = 10;
const marginShare = 0.1;
const marginMsMin = 500;
const checkMsMax = 1_000;

/**
 * A lease that is renewed until the session is closed. When the lease expires or is revoked, the cluster deletes all
 * keys that were put with {@link leaseId}.
 *
 * `lost` aborts before the lease can expire: one TTL after the last successful keep-alive was sent, less a margin.
 * Timers do not run while the event loop is blocked, so call {@link assertValid} before critical operations.
 *
 * A session cannot stop code that ignores `lost`. If a write must not happen without the lease, make it conditional
 * on a key attached to the lease.
 */
export class Session implements AsyncDisposable {
  readonly client: Client;
  readonly leaseId: LeaseId;
  /** The granted TTL without `handoverDelayMs`, in milliseconds. */
  readonly ttlMs: number;
  readonly marginMs: number;
  readonly #clock: Clock;
  readonly #lifetime: Lifetime;
  readonly #keepAlive: KeepAliveLoop;
  readonly #holds: LeaseHolds;
  readonly #lost = new AbortController();
  readonly #revoke: () => Promise<unknown>;
  readonly #stopListening: () => void;
  readonly #ended: () => void;
  readonly #options: SessionOptions;
  #endedBy: 'close' | 'loss' | undefined;
  /** Shared by a lost session and all sessions that replace it. */
  #replacements = new SessionSupply<Session>(() => this.#openReplacement());
  #cancelCheck: () => void = () => {};
  #closing: Promise<void> | undefined;

  private constructor(made: {
    readonly client: Client;
    readonly leaseId: LeaseId;
    readonly ttlMs: number;
    readonly marginMs: number;
    readonly clock: Clock;
    readonly lifetime: Lifetime;
    readonly holds: LeaseHolds;
    readonly revoke: () => Promise<unknown>;
    readonly ended: () => void;
    readonly options: SessionOptions;
  }) {
    this.#options = made.options;
    this.client = made.client;
    this.leaseId = made.leaseId;
    this.ttlMs = made.ttlMs;
    this.marginMs = made.marginMs;
    this.#clock = made.clock;
    this.#lifetime = made.lifetime;
    this.#keepAlive = new KeepAliveLoop(wireOf(made.client), made);
    this.#holds = made.holds;
    this.#revoke = made.revoke;
    this.#ended = made.ended;
    const { whenReplaced } = wireOf(made.client);
    const onReplaced = (): void => this.#onReplaced();
    whenReplaced.add(onReplaced);
    this.#stopListening = () => whenReplaced.delete(onReplaced);
    const events: KeepAliveEvents = {
      renewed: (sent) => this.#lifetime.renewed(sent),
      gone: () => this.leaseGone(),
    };
    this.#holds.begin(events);
    this.#keepAlive.start({
      ...events,
      renewed: (sent) => {
        events.renewed(sent);
        // Ends the session if this keep-alive was sent too long ago.
        this.#check();
      },
    });
    this.#check();
  }

  /**
   * Grants a lease and renews it until the session or its client is closed.
   * @param warnsOfTtl internal: false if `ttl` was calculated, and is certainly not meant in milliseconds.
   * @throws InvalidError; LeaseLostError if the grant took longer than the TTL; any error of {@link Leases.grant}.
   */
  static async open(
    client: Client,
    given: SessionOptions = {},
    warnsOfTtl = true,
  ): Promise<Session> {
    const options = checkedOptions('Session.open()', given, optionRules);
    if (warnsOfTtl) checkTtl(options.ttl);
    const wire = wireOf(client);
    const opening = Session.#open(client, options, () => leave());
    // Register before the grant, so that closing the client meanwhile revokes the lease.
    const leave = addSession(wire.life, () =>
      opening.then(
        (session) => session.#closeWithClient(),
        () => {},
      ),
    );
    try {
      return await opening;
    } catch (error) {
      leave();
      throw error;
    }
  }

  static async #open(client: Client, options: SessionOptions, ended: () => void): Promise<Session> {
    const wire = wireOf(client);
    const { ttl = ttlDefault, signal, timeoutMs, handoverDelayMs = 0, keepAlive } = options;
    const { clock, requests } = wire;
    const call = { signal, timeoutMs };
    signal?.throwIfAborted();
    let sent = momentOf(clock);
    const delay = Math.ceil(handoverDelayMs / 1_000);
    // Choose the id here, so that the lease can be revoked if the grant is cancelled.
    const leaseId = randomLeaseId();
    let guard: Guard | undefined;
    const revoke = (): Promise<unknown> =>
      requests.call('lease.revoke', { id: leaseId }).then(() => guard?.revoked());
    const asked = { ttl: ttl + delay, id: leaseId };
    const granting = requests.call('lease.grant', asked, call);
    granting.catch((error: unknown) => {
      if (signal?.aborted || error instanceof AmbiguousError) revoke().catch(() => {});
    });
    const { ttl: granted } = await granting;
    // Only other clients, which wait for the lease to expire, notice the hand-over delay.
    const ttlMs = (granted - delay) * 1_000;
    const { marginMs = Math.max(marginMsMin, ttlMs * marginShare) } = options;
    try {
      if (!(marginMs >= 0 && marginMs < ttlMs)) {
        throw invalid(
          `marginMs is ${marginMs}; it must be 0 or more and less than the ${ttlMs} ms of the lease`,
        );
      }
      if (options.releaseOnDeath)
        guard = await guardOf(client, { leaseId, ttlMs, handoverDelayMs });
      // The grant may have waited for a connection, which must not use up a short lease.
      if (clock.now() - sent.now > ttlMs / 4) {
        sent = momentOf(clock);
        await requests.call('lease.keepAlive', { id: leaseId }, call);
      }
      const lifetime = new Lifetime(clock, ttlMs - marginMs, sent);
      const lease = { leaseId, ttlMs, lifetime };
      const holds = new LeaseHolds(client, { ...lease, handoverDelayMs, keepAlive });
      if (keepAlive === 'worker') await holds.holdForSession();
      const parts = { ...lease, client, marginMs, clock, holds };
      const session = new Session({ ...parts, revoke, ended, options });
      session.assertValid();
      if (guard !== undefined) session.lost.addEventListener('abort', guard.abandoned);
      if (sessionChannel.hasSubscribers) sessionChannel.publish({ change: 'granted', leaseId });
      return session;
    } catch (error) {
      guard?.abandoned();
      // No session is returned, so revoke the lease.
      await revoke().catch(() => {});
      throw error;
    }
  }

  /** Aborts with a LeaseLostError when the lease may have expired, or with a ClosedError when the session is closed. */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /** How much later than after a loss other clients acquire its locks, in milliseconds. */
  get handoverDelayMs(): number {
    return this.#options.handoverDelayMs ?? 0;
  }

  /** How the session ended; undefined while it lasts. Set before `lost` aborts. */
  get endedBy(): 'close' | 'loss' | undefined {
    return this.#endedBy;
  }

  /**
   * Returns this session while it lasts. After a loss, returns a new session with the same options, which all callers share
   * and which is closed with this one.
   * @throws ClosedError if this session was closed; any error of {@link open}.
   */
  async current(): Promise<Session> {
    if (this.remainingMs() > 0) return this;
    if (this.#endedBy === 'close' || this.#closing !== undefined)
      throw new ClosedError('the session is closed');
    return this.#replacements.current();
  }

  async #openReplacement(): Promise<Session> {
    const { signal: _, timeoutMs: __, ...options } = this.#options;
    const session = await Session.open(this.client, options, false);
    session.#replacements = this.#replacements;
    return session;
  }

  /**
   * Makes {@link Client.close} wait for a task under this session, for at most `drainMs`. If the task takes longer, the lease is
   * not revoked but expires, so that other clients do not acquire its locks at once.
   * @param isCaller returns whether the task itself awaits `close`, which then must not wait for it.
   */
  waitUntil(task: Promise<unknown>, isCaller: () => boolean = () => false): void {
    const end = tasksOf(wireOf(this.client).life).begin(isCaller, this);
    task.then(end, end);
  }

  /**
   * Returns how long the lease is certainly alive, in milliseconds; 0 if the session is lost. Accurate even if the
   * event loop was blocked.
   */
  remainingMs(): number {
    this.#expire();
    return this.lost.aborted ? 0 : this.#lifetime.remainingMs();
  }

  /**
   * Throws if the session is lost or closed. Accurate even if the event loop was blocked.
   * @throws LeaseLostError; ClosedError.
   */
  assertValid(): void {
    this.#expire();
    this.lost.throwIfAborted();
  }

  /**
   * Aborts `lost`, then revokes the lease, which deletes its keys. If the cluster is unreachable, the lease expires
   * by itself. Never rejects.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #closeWithClient(): Promise<void> {
    if (!wireOf(this.client).life.tasks?.hasTaskOf(this)) return this.close();
    this.#end(new ClosedError('the client is closed'), 'closed');
  }

  async #close(): Promise<void> {
    const held = !this.lost.aborted;
    this.#end(new ClosedError('the session is closed'), 'closed');
    const revoking = held ? this.#revoke() : this.#replacements.close();
    await revoking.catch(() => {});
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #expire(): void {
    this.#holds.poll();
    if (this.lost.aborted || this.#lifetime.remainingMs() > 0) return;
    const seconds = (this.ttlMs / 1_000).toString();
    const failure = this.#keepAlive.lastFailure;
    const isRefused = failure instanceof UnauthenticatedError || failure instanceof DeniedError;
    const why = isRefused ? `, because the store refuses the user: ${failure.message}` : '';
    this.#onLost(`its lease of ${seconds} s was not renewed in time${why}`);
  }

  /** Ends the session if its lease may have expired; otherwise schedules the next check. */
  #check(): void {
    this.#cancelCheck();
    this.#expire();
    if (this.lost.aborted) return;
    // Check at least every second: timers stop while the system is suspended, but the wall clock does not.
    const ms = Math.min(checkMsMax, Math.ceil(Math.max(1, this.#lifetime.remainingMs())));
    this.#cancelCheck = this.#clock.after(ms, () => this.#check());
  }

  /** @internal See `LeaseHolds.follow`. */
  follow(key: string, onRead: (kv: KeyRead) => void): (() => void) | undefined {
    return this.#holds.follow(key, onRead);
  }

  /**
   * @internal Keeps the lease alive for the task of the job with this entry, also while the event
   * loop is blocked, and after this session is lost. Never rejects.
   */
  hold(key: string, claims: string): Promise<LeaseHold> {
    return this.#holds.hold(key, claims);
  }

  /** @internal Ends the session when a request has shown that its lease does not exist, before the next renewal does. */
  leaseGone(): void {
    this.#onLost('its lease has expired or was revoked');
  }

  /** @internal Ends the session, and lets its lease expire. */
  giveUp(cause: Error): void {
    this.#end(new LeaseLostError(`the session is lost: ${cause.message}`, cause), 'lost');
  }

  /**
   * Ends the session and revokes its lease. A restored store can attach keys to the lease that this client has deleted since
   * the backup, such as the entries of released locks. While the client renews the lease, these keys would remain.
   */
  #onReplaced(): void {
    this.#revoke().catch(() => {});
    this.#onLost('the store was restored, was set back, or has lost its data');
  }

  #onLost(why: string): void {
    const cause = this.#keepAlive.lastFailure;
    this.#end(new LeaseLostError(`the session is lost: ${why}`, cause), 'lost');
  }

  #end(reason: LeaseLostError | ClosedError, change: 'lost' | 'closed'): void {
    if (this.lost.aborted) return;
    this.#endedBy = change === 'lost' ? 'loss' : 'close';
    this.#cancelCheck();
    this.#keepAlive.stop();
    this.#holds.end(change);
    this.#stopListening();
    this.#ended();
    if (sessionChannel.hasSubscribers) {
      sessionChannel.publish({ change, leaseId: this.leaseId, reason });
    }
    this.#lost.abort(reason);
  }
}

function randomLeaseId(): LeaseId {
  const [random = 0n] = crypto.getRandomValues(new BigUint64Array(1));
  return String(random >> 1n || 1n);
}

async function guardOf(client: Client, lease: GuardedLease): Promise<Guard | undefined> {
  if (platform.guard === undefined) throw invalid('releaseOnDeath requires Node');
  // A test cluster has a clock of its own, and dies with this process.
  return client.clock === systemClock ? platform.guard(client, lease) : undefined;
}
