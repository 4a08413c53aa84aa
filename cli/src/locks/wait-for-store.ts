import { type CallOptions, type Client, pause } from '@lockstep/client';
import { isOutage } from '@lockstep/locks/internal';
import { type Context, warn } from '../framework/index.ts';

const retryMs = 500;
/**
 * The minimum request timeout, so that a short --wait doesn't mistake a slow connection for an
 * unresponsive store.
 */
const connectMsMin = 1_000;

interface StoreWaitLimits {
  /** The --wait duration, if any. */
  readonly waitMs: number | undefined;
  /** How long to keep retrying a request. */
  readonly retryForMs: number;
  readonly signal: AbortSignal;
}

/** Retries a command's first requests while no member answers. The clock starts on construction. */
export class StoreWait {
  readonly #context: Context;
  readonly #client: Client;
  readonly #limits: StoreWaitLimits;
  readonly #beganAt = performance.now();
  #hasWaited = false;

  constructor(context: Context, client: Client, limits: StoreWaitLimits) {
    this.#context = context;
    this.#client = client;
    this.#limits = limits;
  }

  get passedMs(): number {
    return performance.now() - this.#beganAt;
  }

  /**
   * Sends the request, retrying during an outage until the time limit.
   * @throws the signal's reason, or the last attempt's error.
   */
  async untilAnswered<Result>(request: (call: CallOptions) => Promise<Result>): Promise<Result> {
    const { io, timeoutMs: usualMs } = this.#context;
    const { waitMs = Number.POSITIVE_INFINITY, retryForMs, signal } = this.#limits;
    for (;;) {
      const leftMs = (this.#hasWaited ? retryForMs : waitMs) - this.passedMs;
      const timeoutMs = Math.ceil(Math.min(usualMs, Math.max(leftMs, connectMsMin)));
      try {
        return await request({ signal, timeoutMs });
      } catch (error) {
        if (!isOutage(error) || this.passedMs + retryMs >= retryForMs) throw error;
        // Warn only on a terminal, because cron would email the message. If the wait fails, its
        // error reports the outage anyway.
        if (!this.#hasWaited && io.stderr.isTTY === true)
          warn(io, 'no member is responding; still waiting');
        this.#hasWaited = true;
        await pause(this.#client.clock, retryMs, signal);
        signal.throwIfAborted();
      }
    }
  }
}
