/** Tracks what each nginx that polls the health port has applied for this host. */
import type { RotationOutcome } from '../agent/check-outcome.ts';
import type { PollClock } from './balancer.ts';
import type { HealthAnswer, NginxReport } from './nginx-report.ts';

export interface Poll extends NginxReport {
  readonly from: string;
}

interface LastPoll extends Poll {
  readonly answer: HealthAnswer;
  /** When this report first got this answer. */
  readonly firstAt: number;
  readonly lastAt: number;
}

interface Lookup {
  /** Whether the host was in the fleet at some point. */
  readonly hasJoined: boolean;
  readonly at: number;
}

/** Longer than the slowest round of polls and reloads. */
const silenceMs = 90_000;
/**
 * A poller's host is looked up this often until it has joined, and again after this much silence.
 */
const lookUpAfterMs = 30_000;
/**
 * nginx keeps sending requests without its poller, so a silent one isn't assumed retired until much
 * later.
 */
const retiredMs = 24 * 3_600_000;
const pollersMax = 1_000;

export class NginxConfirmations {
  readonly #time: PollClock;
  readonly #polls = new Map<string, LastPoll>();
  /** By the poller's host. */
  #lookups = new Map<string | undefined, Lookup>();

  constructor(time: PollClock) {
    this.#time = time;
  }

  record(poll: Poll, answer: HealthAnswer): void {
    const now = this.#time.now();
    // A poller gets a new ID when its settings change.
    for (const [key, { from, lastAt }] of this.#polls)
      if (now > lastAt + (from === poll.from ? silenceMs : retiredMs)) this.#polls.delete(key);
    const key = `${poll.from} ${poll.id}`;
    const was = this.#polls.get(key);
    if (was === undefined && this.#polls.size >= pollersMax) return;
    const firstAt = was?.applied === poll.applied && was.answer === answer ? was.firstAt : now;
    this.#polls.set(key, { ...poll, answer, firstAt, lastAt: now });
  }

  /**
   * Forgets the silent pollers whose hosts have been removed from the fleet. One that is still
   * polling counts regardless, because its nginx is still sending requests.
   */
  async retireRemoved(isInFleet: (id: string) => Promise<boolean>): Promise<void> {
    const lookups = new Map<string | undefined, Lookup>();
    for (const [key, poll] of [...this.#polls]) {
      const { host, lastAt } = poll;
      if (host === undefined) continue;
      const now = this.#time.now();
      const last = this.#lookups.get(host) ?? { hasJoined: false, at: -Infinity };
      lookups.set(host, last);
      if (now < (last.hasJoined ? lastAt : last.at) + lookUpAfterMs) continue;
      if (await isInFleet(host)) lookups.set(host, { hasJoined: true, at: now });
      else if (!last.hasJoined) lookups.set(host, { hasJoined: false, at: now });
      else if (this.#polls.get(key) === poll) this.#polls.delete(key);
    }
    this.#lookups = lookups;
  }

  get isPolled(): boolean {
    return this.#within(silenceMs).length > 0;
  }

  /** Includes the hosts that are down. */
  get hostCount(): number {
    return new Set(this.#within(retiredMs).map(({ from, host }) => `${from} ${host}`)).size;
  }

  rotation(): RotationOutcome {
    const out = this.#within(silenceMs).find(
      ({ applied, answer }) => applied !== 'up' || answer === 'drained',
    );
    if (out === undefined) return { isHealthy: true };
    const why = this.#faultOf(out) ?? `nginx at ${out.from} has this host marked down`;
    if (out.applied === 'disabled') return { isHealthy: false, why, isHeld: true };
    return { isHealthy: false, why, isReturning: this.#time.now() < out.firstAt + silenceMs };
  }

  whyUndrainable(): string | undefined {
    return this.#within(retiredMs)
      .map((poll) => this.#faultOf(poll))
      .find(Boolean);
  }

  /**
   * A report only counts if it was answered with `drained`; otherwise the poller may be restoring
   * the host.
   */
  whyNotDrained(): string | undefined {
    const pending = this.#within(retiredMs).find(
      ({ applied, answer }) => applied !== 'drained' || answer !== 'drained',
    );
    if (pending === undefined) return undefined;
    return this.#faultOf(pending) ?? `nginx at ${pending.from} has not confirmed the drain`;
  }

  #faultOf({ from, applied, host, lastAt }: LastPoll): string | undefined {
    if (this.#time.now() > lastAt + silenceMs) {
      const remedy = this.#lookups.get(host)?.hasJoined
        ? `run: lockstep reboot decommission ${host}`
        : 'restart this agent';
      return `health checks from nginx at ${from} have stopped; start lockstep-nginx.service there, or if that nginx is gone, ${remedy}`;
    }
    if (applied !== 'unknown') return undefined;
    return `nginx at ${from} cannot apply its server list; on that host, run: journalctl -u lockstep-nginx`;
  }

  #within(ms: number): LastPoll[] {
    return [...this.#polls.values()].filter(({ lastAt }) => this.#time.now() <= lastAt + ms);
  }
}
