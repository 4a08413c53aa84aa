/**
 * Responds to HTTP health checks from load balancers. The agent can't see their state, so it waits
 * long enough for them to have reacted.
 */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { CheckResult, OnWait, Rotation } from '../../agent/host.ts';
import { durationText } from '../../policy/duration-text.ts';
import { type Balancer, type PollClock, pollUntil } from './balancer.ts';
import { plainAddress } from './connections.ts';

/**
 * The longest that a common balancer needs with its defaults: AWS takes a host back after five
 * checks, 30 seconds apart. Azure needs at most 90 seconds, Caddy and Traefik 30, and Google 10.
 */
export const balancerDelayMsDefault = 150_000;

export interface HealthPortOptions {
  readonly port: number;
  /** How long it takes every load balancer to react to a changed response. */
  readonly delayMs: number;
  readonly isDrained: () => boolean;
  /** Checks the service. Must not need the store. */
  readonly checkService: () => Promise<CheckResult>;
  /** Called when health checks start arriving. */
  readonly onProbed: () => void;
  readonly time: PollClock;
}

/** The last answer, and when that answer was first and last given. */
interface LastAnswer {
  readonly status: 200 | 503;
  readonly firstAt: number;
  readonly lastAt: number;
}

/** Three times the longest default health check interval. */
const silenceMsMin = 90_000;
/** Concurrent health checks from many load balancers share one check of the service. */
const checkCacheMs = 500;
const socketsMax = 1_000;
const requestMsMax = 5_000;

export class HealthPort implements Balancer {
  /** The addresses that have sent health checks most recently. */
  readonly probeSources = new Set<string>();
  /** The local addresses at which those health checks arrived. */
  readonly probedAddresses = new Set<string>();
  readonly #options: HealthPortOptions;
  readonly #silenceMs: number;
  readonly #startedAt: number;
  #answer: LastAnswer | undefined;
  #check: { readonly result: Promise<CheckResult>; usableUntil: number } | undefined;

  constructor(options: HealthPortOptions) {
    this.#options = options;
    this.#silenceMs = Math.max(silenceMsMin, options.delayMs);
    this.#startedAt = options.time.now();
  }

  /** Answers until the signal aborts. @throws Error if the port cannot be used. */
  async listen(signal: AbortSignal): Promise<void> {
    const limits = { requestTimeout: requestMsMax, connectionsCheckingInterval: requestMsMax };
    const server = createServer(limits, (_, response) => void this.#respond(response));
    server.maxConnections = socketsMax;
    server.on('connection', (socket) => {
      remember(this.probeSources, socket.unref().remoteAddress);
      remember(this.probedAddresses, socket.localAddress);
    });
    await once(server.listen({ port: this.#options.port, signal }), 'listening');
    // The load balancer will retry a connection that couldn't be accepted.
    server.on('error', () => {});
  }

  async #respond(response: ServerResponse): Promise<void> {
    const { status, text } = await this.answer();
    const headers = { 'content-type': 'text/plain', 'cache-control': 'no-store' };
    response.writeHead(status, { ...headers, connection: 'close' }).end(`${text}\n`);
  }

  /**
   * Returns and records the response to a health check. It has no details because the port is
   * unauthenticated.
   */
  async answer(): Promise<{ readonly status: LastAnswer['status']; readonly text: string }> {
    const { isDrained, time, onProbed } = this.#options;
    const isHealthy = !isDrained() && (await this.#cachedCheck()).isGreen;
    // The drain may have begun during the check.
    const text = isDrained() ? 'drained' : isHealthy ? 'serving' : 'the service fails';
    const status = text === 'serving' ? 200 : 503;
    const [was, now] = [this.#recentAnswer(), time.now()];
    this.#answer = { status, firstAt: was?.status === status ? was.firstAt : now, lastAt: now };
    if (was === undefined) onProbed();
    return { status, text };
  }

  #cachedCheck(): Promise<CheckResult> {
    const { time, checkService } = this.#options;
    if (this.#check !== undefined && time.now() < this.#check.usableUntil)
      return this.#check.result;
    const check = { result: checkService(), usableUntil: Number.POSITIVE_INFINITY };
    this.#check = check;
    return check.result.finally(() => {
      check.usableUntil = time.now() + checkCacheMs;
    });
  }

  #recentAnswer(): LastAnswer | undefined {
    const answer = this.#answer;
    const isRecent = answer && this.#options.time.now() <= answer.lastAt + this.#silenceMs;
    return isRecent ? answer : undefined;
  }

  /** Returns whether balancers have had this answer for the whole delay. */
  #isSettledOn(status: LastAnswer['status']): boolean {
    const { time, delayMs } = this.#options;
    const answer = this.#recentAnswer();
    return answer?.status === status && time.now() >= answer.firstAt + delayMs;
  }

  async rotation(): Promise<Rotation> {
    const { time, delayMs } = this.#options;
    if (this.#isSettledOn(200)) return { isGreen: true };
    const whyNoProbes = await this.whyUndrainable();
    if (whyNoProbes !== undefined) {
      const isReturning = time.now() < this.#startedAt + this.#silenceMs;
      return { isGreen: false, why: whyNoProbes, isReturning };
    }
    const why = `waiting ${durationText(delayMs)} for the load balancers to resume sending traffic (--balancer-delay)`;
    return { isGreen: false, why, isReturning: true };
  }

  async whyUndrainable(): Promise<string | undefined> {
    if (this.#recentAnswer() !== undefined) return undefined;
    const { port } = this.#options;
    return `no health checks received on port ${port}; open that port and point the load balancer's health check at it`;
  }

  async awaitDrain(signal: AbortSignal, onWait: OnWait): Promise<string | undefined> {
    const { time, delayMs } = this.#options;
    const withinMs = this.#silenceMs + delayMs;
    await onWait({
      what: 'the load balancers to stop sending traffic (--balancer-delay)',
      ms: withinMs,
    });
    const isDecided = (): boolean => this.#isSettledOn(503) || this.#recentAnswer() === undefined;
    // Right after an agent restart, no health check has arrived yet.
    await pollUntil(() => this.#recentAnswer() !== undefined, {
      time,
      withinMs: this.#silenceMs,
      signal,
    });
    await pollUntil(isDecided, { time, withinMs, signal });
    return this.#isSettledOn(503) ? undefined : ((await this.whyUndrainable()) ?? 'aborted');
  }
}

function remember(addresses: Set<string>, address: string | undefined): void {
  const [oldest = ''] = addresses;
  if (addresses.size >= socketsMax) addresses.delete(oldest);
  if (address !== undefined) addresses.add(plainAddress(address));
}
