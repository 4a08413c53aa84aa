import { type CallOptions, type Client, pause } from '@lockstep/client';
import { isOutage } from '@lockstep/locks/internal';
import { type Context, warn } from '../framework/index.ts';

const retryMs = 500;
/** A shorter --wait would report a slow connection as a store that does not answer. */
const connectMsMin = 1_000;

interface StoreWaitLimits {
  /** --wait. Undefined if it is not given. */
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

  /** @throws the signal's reason; the error of the last attempt. */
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
        // Cron would mail it. If the wait fails, its error says the same.
        if (!this.#hasWaited && io.stderr.isTTY === true)
          warn(io, 'no member is responding; still waiting');
        this.#hasWaited = true;
        await pause(this.#client.clock, retryMs, signal);
        signal.throwIfAborted();
      }
    }
  }
}
