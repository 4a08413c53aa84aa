import type { IncomingMessage, ServerResponse } from 'node:http';
import { type KeySelector, limits, RequestError } from '@lockstep/client/internal/protocol';
import type { JsonApi } from '../json-api.ts';
import type { CallContext } from '../methods/method-types.ts';
import type { ConnectionWatches } from '../watches.ts';

/** The default long poll duration, chosen to stay below nginx's 60 s response timeout. */
const waitSecondsDefault = 30;
const waitSecondsMax = 600;
/** Maximum number of concurrent long polls per member. */
const longPollsMax = 10_000;

export interface LongPoll {
  readonly selector: KeySelector;
  /** Wait for a change after this revision, which the client got from an earlier response. */
  readonly changedSince: number;
  readonly waitSeconds: number;
  readonly serializable: boolean;
}

/** Protocol [W-51]: long polls, which wait until their keys change. */
export class LongPolls {
  readonly #api: JsonApi;
  readonly #open = new Set<ConnectionWatches>();
  #isStopped = false;

  constructor(api: JsonApi) {
    this.#api = api;
  }

  /**
   * Resolves when a selected key has changed since `changedSince`, when `waitSeconds` have passed,
   * or if there is no way to tell, as after a compaction.
   * @throws RequestError (rejects) if the caller may not read the keys, `too_many_requests`,
   * `server_stopped`.
   */
  async changed(
    request: IncomingMessage,
    response: ServerResponse,
    wait: LongPoll,
    context: CallContext,
  ): Promise<void> {
    if (wait.changedSince === 0) return;
    if (!wait.serializable) {
      await this.#api.service.confirmLeadership();
      // Don't wait for a future revision, which means that the store was restored or replaced.
      if (wait.changedSince > this.#api.service.header().revision) return;
    }
    request.setTimeout(0);
    try {
      await this.#firstEvent(response, wait, context);
    } finally {
      request.setTimeout(limits.stallMsMax);
    }
  }

  /** Ends all waits with `server_stopped`. */
  stop(): void {
    this.#isStopped = true;
    for (const watches of this.#open) watches.stop();
  }

  /** @throws RequestError `server_stopped`, `too_many_requests`. */
  #admit(watches: ConnectionWatches): void {
    if (this.#isStopped) throw new RequestError('server_stopped');
    if (this.#open.size >= longPollsMax) {
      const sentence = `${longPollsMax} requests are already waiting for changes on this member`;
      throw new RequestError('too_many_requests', sentence);
    }
    this.#open.add(watches);
  }

  #firstEvent(
    response: ServerResponse,
    { selector, changedSince, waitSeconds }: LongPoll,
    { caller }: CallContext,
  ): Promise<void> {
    return new Promise<void>((resolve, reject) => {
      const watches = this.#api.openWatches({
        ready: () => true,
        events: () => end(),
        progress: () => {},
        ended: (_id, { reason }) =>
          end(reason === 'server_stopped' ? new RequestError(reason) : undefined),
      });
      const end = (error?: unknown) => {
        clearTimeout(timer);
        response.off('close', end);
        this.#open.delete(watches);
        watches.close();
        if (error instanceof Error) reject(error);
        else resolve();
      };
      const timer = setTimeout(end, waitSeconds * 1_000);
      response.on('close', end);
      if (response.destroyed) return end();
      const params = { ...selector, startRevision: changedSince + 1, keysOnly: true, credits: 1 };
      // Admit the poll once its watch exists, so that only authorized callers count toward the
      // limit.
      const start = async () => watches.create(params, caller, () => this.#admit(watches));
      start().catch((error: unknown) => {
        // If the revision was compacted, respond now: only the client can tell whether the keys
        // changed.
        end(error instanceof RequestError && error.code === 'compacted' ? undefined : error);
      });
    });
  }
}

/** Removes the long poll parameters from a query. @throws RequestError `invalid_params`. */
export function extractLongPoll(query: Record<string, unknown>): {
  readonly others: Record<string, unknown>;
  readonly wait: Pick<LongPoll, 'changedSince' | 'waitSeconds'> | undefined;
} {
  const { changedSince, waitSeconds, ...others } = query;
  if (changedSince === undefined) {
    if (waitSeconds === undefined) return { others, wait: undefined };
    throw new RequestError('invalid_params', 'waitSeconds requires changedSince=REVISION');
  }
  if (others.revision !== undefined) {
    throw new RequestError('invalid_params', 'changedSince and revision are mutually exclusive');
  }
  const wait = {
    changedSince: parseWholeNumber('changedSince', changedSince, 0, Number.MAX_SAFE_INTEGER),
    waitSeconds: parseWholeNumber(
      'waitSeconds',
      waitSeconds ?? `${waitSecondsDefault}`,
      1,
      waitSecondsMax,
    ),
  };
  return { others, wait };
}

function parseWholeNumber(name: string, text: unknown, min: number, max: number): number {
  const value = typeof text === 'string' && /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (value >= min && value <= max) return value;
  throw new RequestError(
    'invalid_params',
    `${name} must be a whole number from ${min} to ${max}; got ${JSON.stringify(text)}`,
  );
}
