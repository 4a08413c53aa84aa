import { httpGet } from '#platform';
import { bytesFromArray } from '../../protocol/index.ts';
import { type Clock, onAbort } from '../base/clock.ts';
import { messageOf } from '../base/error-message.ts';
import { isObject } from '../base/is-object.ts';
import { startTimeout } from '../base/timeout.ts';
import type { CallOptions } from '../calls/call.ts';
import type { ClientAuth } from '../connection/login.ts';
import type { Wire } from '../core/client-internals.ts';
import { DeadlineError, errorFromWire, LockstepError, UnavailableError } from '../errors/errors.ts';
import type { HttpResponse } from '../transport/transport.ts';
import { endpointUrl } from '../transport/transport.ts';

export interface SnapshotOptions extends CallOptions {
  /** Read the member's local state, which may be stale; works without a quorum. */
  readonly serializable?: boolean | undefined;
  /**
   * Count the backup in the metrics only after `confirmSnapshot()`, rather than when it is sent.
   */
  readonly confirms?: boolean | undefined;
}

/**
 * A snapshot of one member's state, streamed with backpressure. Iteration throws an
 * UnavailableError if the transfer fails, or the abort reason if the signal aborts. The data ends
 * with a checksum.
 */
export interface Snapshot extends AsyncIterable<Uint8Array> {
  readonly revision: number;
}

/** Timeout of a transfer that receives no data. */
const silenceMsMax = 30_000;

export async function fetchSnapshot(
  wire: Wire,
  endpoint: string,
  options: SnapshotOptions,
): Promise<Snapshot> {
  const { serializable, confirms, signal, timeoutMs = wire.callTimeoutMs } = options;
  signal?.throwIfAborted();
  const { clock } = wire;
  const [tls, auth] = await Promise.all([wire.tls(), wire.auth()]);
  const socketUrl = endpointUrl(wire.endpointOf(endpoint), tls !== undefined);
  const url = new URL('snapshot', socketUrl.replace(/^ws/, 'http'));
  if (serializable) url.search = 'serializable=true';
  if (confirms) url.searchParams.set('confirms', 'true');
  const giveUp = new AbortController();
  const forget = onAbort(signal, () => giveUp.abort());
  const { cancel } = startTimeout(clock, timeoutMs, () => giveUp.abort());
  try {
    const authorization = auth === undefined ? undefined : authorizationOf(auth);
    const answer = await httpGet(url.href, { authorization, tls, signal: giveUp.signal });
    if (answer.status !== 200) throw await errorFromResponse(answer);
    const reading = { clock, giveUp, signal, forget };
    return {
      revision: Number(answer.header('lockstep-revision')),
      [Symbol.asyncIterator]: () => readChunks(answer.body, reading),
    };
  } catch (error) {
    forget();
    signal?.throwIfAborted();
    if (error instanceof LockstepError) throw error;
    if (giveUp.signal.aborted) {
      throw new DeadlineError(`${endpoint} did not start a snapshot within ${timeoutMs} ms`);
    }
    throw new UnavailableError(`cannot download a snapshot from ${endpoint} (${messageOf(error)})`);
  } finally {
    cancel();
  }
}

interface Download {
  readonly clock: Clock;
  readonly giveUp: AbortController;
  readonly signal: AbortSignal | undefined;
  readonly forget: () => void;
}

async function* readChunks(
  body: AsyncIterable<Uint8Array>,
  { clock, giveUp, signal, forget }: Download,
): AsyncGenerator<Uint8Array, void, undefined> {
  let bytes = 0;
  const wait = (): (() => void) => startTimeout(clock, silenceMsMax, () => giveUp.abort()).cancel;
  let cancel = wait();
  try {
    for await (const piece of body) {
      cancel();
      bytes += piece.length;
      yield piece;
      cancel = wait();
    }
  } catch (error) {
    signal?.throwIfAborted();
    const why = giveUp.signal.aborted ? `no data for ${silenceMsMax} ms` : messageOf(error);
    throw new UnavailableError(
      `the snapshot download was interrupted after ${bytes} bytes (${why})`,
    );
  } finally {
    cancel();
    forget();
  }
}

function authorizationOf(auth: ClientAuth): string {
  if ('token' in auth) return `Bearer ${auth.token}`;
  const bytes = new TextEncoder().encode(`${auth.name}:${auth.password}`);
  return `Basic ${btoa(bytesFromArray(bytes))}`;
}

async function errorFromResponse({ status, body }: HttpResponse): Promise<LockstepError> {
  const decoder = new TextDecoder();
  let text = '';
  for await (const piece of body) text += decoder.decode(piece, { stream: true });
  try {
    const answer: unknown = JSON.parse(text);
    if (isObject(answer) && 'error' in answer) return errorFromWire(answer.error);
  } catch {
    // Not a JSON response, for example from a proxy: report the HTTP status.
  }
  return errorFromWire({ message: `the member returned HTTP status ${status}` });
}
