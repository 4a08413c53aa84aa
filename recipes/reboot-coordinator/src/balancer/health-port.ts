/**
 * Responds to HTTP health checks from load balancers. `lockstep reboot nginx` reports what it has
 * applied. The agent can't see the state of the others, so it waits long enough for them to react.
 */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { CheckOutcome, RotationOutcome } from '../agent/check-outcome.ts';
import type { OnWait } from '../agent/host.ts';
import { durationText } from '../policy/duration-text.ts';
import { type Balancer, type PollClock, pollUntil } from './balancer.ts';
import { NginxConfirmations, type Poll } from './nginx-confirmations.ts';
import {
  type HealthAnswer,
  onlyBalancerHeader,
  parseReport,
  reportHeader,
} from './nginx-report.ts';
import { plainAddress } from './tcp-connections.ts';

/**
 * The default for `--balancer-delay`: the longest that a common load balancer takes to react with
 * its default settings. AWS takes a host back after five checks, 30 seconds apart. Azure needs at
 * most 90 seconds, Caddy and Traefik 30, and Google 10.
 */
export const balancerDelayMsDefault = 150_000;

export interface HealthPortOptions {
  readonly port: number;
  /** How long it takes every load balancer to react to a changed response. */
  readonly delayMs: number;
  readonly isDrained: () => boolean;
  /** Checks the service. Must not need the store. */
  readonly checkService: () => Promise<CheckOutcome>;
  /**
   * Called when health checks start arriving, or nginx becomes able or unable to drain the host.
   */
  readonly onProbed: () => void;
  readonly time: PollClock;
}

/**
 * The latest response to a health check, and when the current run of that status began and was last
 * sent.
 */
interface LastAnswer {
  readonly status: 200 | 503;
  readonly firstAt: number;
  readonly lastAt: number;
}

/**
 * The minimum time without health checks after which they count as stopped: three times the longest
 * default interval.
 */
const silenceMsMin = 90_000;
/**
 * How long the service's check result is cached, so that health checks from many load balancers
 * share it.
 */
const checkCacheMs = 500;
/** How long it takes a restarted agent to hear from every nginx. */
const discoveryMs = 15_000;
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
  readonly #nginx: NginxConfirmations;
  /** When the last health check arrived that reported nothing. */
  #plainCheckAt = Number.NEGATIVE_INFINITY;
  #answer: LastAnswer | undefined;
  #check: { readonly result: Promise<CheckOutcome>; usableUntil: number } | undefined;

  constructor(options: HealthPortOptions) {
    this.#options = options;
    this.#silenceMs = Math.max(silenceMsMin, options.delayMs);
    this.#startedAt = options.time.now();
    this.#nginx = new NginxConfirmations(options.time);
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
    // Ignore errors in accepting a connection, because the load balancer will retry.
    server.on('error', () => {});
  }

  async #respond(response: ServerResponse): Promise<void> {
    const report = parseReport(response.req.headers[reportHeader]);
    const from = plainAddress(response.req.socket.remoteAddress ?? '');
    const { status, text } = await this.answer(report && { ...report, from });
    const headers = { 'content-type': 'text/plain', 'cache-control': 'no-store' };
    const isOnly = this.hasOneNginx();
    if (isOnly !== undefined) response.setHeader(onlyBalancerHeader, String(isOnly));
    response.writeHead(status, { ...headers, connection: 'close' }).end(`${text}\n`);
  }

  /**
   * Returns and records the response to a health check. It has no details because the port is
   * unauthenticated.
   */
  async answer(
    poll?: Poll,
  ): Promise<{ readonly status: LastAnswer['status']; readonly text: HealthAnswer }> {
    const { isDrained, time, onProbed } = this.#options;
    const isHealthy = !isDrained() && (await this.#cachedCheck()).isHealthy;
    // Call `isDrained` again, because the drain may have begun during the check.
    const text = isDrained() ? 'drained' : isHealthy ? 'serving' : 'the service fails';
    const status = text === 'serving' ? 200 : 503;
    const [was, now] = [this.#recentAnswer(), time.now()];
    this.#answer = { status, firstAt: was?.status === status ? was.firstAt : now, lastAt: now };
    const obstacle = this.#nginx.whyUndrainable();
    if (poll === undefined) this.#plainCheckAt = now;
    else this.#nginx.record(poll, text);
    if (was === undefined || obstacle !== this.#nginx.whyUndrainable()) onProbed();
    return { status, text };
  }

  #cachedCheck(): Promise<CheckOutcome> {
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

  /** Returns whether load balancers have been getting this status for at least `delayMs`. */
  #isSettledOn(status: LastAnswer['status']): boolean {
    const { time, delayMs } = this.#options;
    const answer = this.#recentAnswer();
    return answer?.status === status && time.now() >= answer.firstAt + delayMs;
  }

  #hasOnlyNginx(): boolean {
    return this.#nginx.isPolled && this.#options.time.now() > this.#plainCheckAt + this.#silenceMs;
  }

  /** Returns whether this host gets all its traffic from one nginx; undefined if it can't tell yet. */
  hasOneNginx(): boolean | undefined {
    if (this.#options.time.now() < this.#startedAt + discoveryMs) return undefined;
    return this.#hasOnlyNginx() && this.#nginx.hostCount === 1;
  }

  async rotation(): Promise<RotationOutcome> {
    const { time, delayMs } = this.#options;
    const ofNginx = this.#nginx.rotation();
    if (!ofNginx.isHealthy || this.#hasOnlyNginx()) return ofNginx;
    if (this.#isSettledOn(200)) return { isHealthy: true };
    const whyNoProbes = await this.whyUndrainable();
    if (whyNoProbes !== undefined) {
      const isReturning = time.now() < this.#startedAt + this.#silenceMs;
      return { isHealthy: false, why: whyNoProbes, isReturning };
    }
    const why = `waiting ${durationText(delayMs)} for the load balancers to resume sending traffic (--balancer-delay)`;
    return { isHealthy: false, why, isReturning: true };
  }

  async whyUndrainable(): Promise<string | undefined> {
    const ofNginx = this.#nginx.whyUndrainable();
    if (ofNginx !== undefined || this.#recentAnswer() !== undefined) return ofNginx;
    const { port } = this.#options;
    return `no health checks received on port ${port}; open that port and point the load balancer's health check at it (for nginx, start lockstep-nginx.service on its host)`;
  }

  retirePollers(isInFleet: (id: string) => Promise<boolean>): Promise<void> {
    return this.#nginx.retireRemoved(isInFleet);
  }

  /** Returns why an nginx may be sending requests to this host despite the drain. */
  whyNotDrained(): string | undefined {
    return this.#nginx.whyNotDrained();
  }

  #isOutOfRotation(): boolean {
    if (this.whyNotDrained() !== undefined) return false;
    if (!this.#hasOnlyNginx()) return this.#isSettledOn(503);
    return this.#options.time.now() >= this.#startedAt + discoveryMs;
  }

  async awaitDrain(signal: AbortSignal, onWait: OnWait): Promise<string | undefined> {
    const { time, delayMs } = this.#options;
    const withinMs = this.#silenceMs + delayMs;
    await onWait({
      what: this.#hasOnlyNginx()
        ? 'nginx to confirm the drain'
        : 'the load balancers to stop sending traffic (--balancer-delay)',
      ms: withinMs,
    });
    const isDecided = (): boolean => this.#isOutOfRotation() || this.#recentAnswer() === undefined;
    // First wait for a health check, because none has arrived yet right after an agent restart.
    await pollUntil(() => this.#recentAnswer() !== undefined, {
      time,
      withinMs: this.#silenceMs,
      signal,
    });
    await pollUntil(isDecided, { time, withinMs, signal });
    if (this.#isOutOfRotation()) return undefined;
    return this.whyNotDrained() ?? (await this.whyUndrainable()) ?? 'aborted';
  }
}

function remember(addresses: Set<string>, address: string | undefined): void {
  const [oldest = ''] = addresses;
  if (addresses.size >= socketsMax) addresses.delete(oldest);
  if (address !== undefined) addresses.add(plainAddress(address));
}
