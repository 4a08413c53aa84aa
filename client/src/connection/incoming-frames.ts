import type {
  HeartbeatParams,
  TurnNotice,
  WatchEndParams,
  WatchEventsParams,
  WatchProgressParams,
} from '@lockstep/client/protocol';
import { isObject } from '../base/is-object.ts';

export interface Receiver {
  reply(id: number, result: unknown, error: unknown): void;
  /** `bytes` is the size of the received frame. */
  events(params: WatchEventsParams, bytes: number): void;
  progress(params: WatchProgressParams, bytes: number): void;
  ended(params: WatchEndParams): void;
  turn(notice: Partial<TurnNotice>): void;
  heartbeat(params: HeartbeatParams): void;
}

/**
 * Parses a frame, which may be a JSON-RPC batch, and passes each message to the receiver.
 * @returns a phrase that describes the error if the frame is invalid.
 */
export function dispatch(
  text: string,
  receiver: Partial<Receiver>,
  parsed?: unknown,
): string | undefined {
  let message = parsed;
  try {
    message ??= JSON.parse(text);
  } catch {
    return 'received a frame that is not JSON';
  }
  for (const one of Array.isArray(message) ? message : [message]) {
    if (!isObject(one)) return 'received a frame that is not JSON-RPC';
    if (typeof one.id === 'number') receiver.reply?.(one.id, one.result, one.error);
    else if (typeof one.method === 'string' && isObject(one.params)) {
      notify(one.method, one.params, text.length, receiver);
    }
  }
  return undefined;
}

/**
 * Parses the first frame of a connection, which identifies the cluster [W-10]. Returns a phrase if
 * it is invalid.
 */
export function parseGreeting(text: string): HeartbeatParams | string {
  let greeting: HeartbeatParams | undefined;
  const problem = dispatch(text, {
    heartbeat: (params) => {
      greeting = params;
    },
  });
  if (problem !== undefined) return problem;
  return typeof greeting?.clusterId === 'string'
    ? greeting
    : "the server's first message has no cluster ID";
}

/** Ignores unknown notifications, which newer members may send. */
function notify(
  method: string,
  params: Record<string, unknown>,
  bytes: number,
  receiver: Partial<Receiver>,
): void {
  if (method === 'watch.events') {
    if (isWatchEvents(params)) receiver.events?.(params, bytes);
  } else if (method === 'watch.progress') {
    if (isWatchProgress(params)) receiver.progress?.(params, bytes);
  } else if (method === 'watch.end') {
    if (isWatchEnd(params)) receiver.ended?.(params);
  } else if (method === 'watch.turn') {
    receiver.turn?.(params);
  } else if (method === 'heartbeat') {
    if (isHeartbeat(params)) receiver.heartbeat?.(params);
  }
}

type Unknown<Params> = { readonly [Name in keyof Params]?: unknown };

function isWatchEvents(params: Unknown<WatchEventsParams>): params is WatchEventsParams {
  const { watchIds, revision, events } = params;
  return Array.isArray(watchIds) && typeof revision === 'number' && Array.isArray(events);
}

function isWatchProgress(params: Unknown<WatchProgressParams>): params is WatchProgressParams {
  return Array.isArray(params.watchIds) && typeof params.revision === 'number';
}

function isWatchEnd(params: Unknown<WatchEndParams>): params is WatchEndParams {
  const { watchId, reason, resumeRevision } = params;
  return (
    typeof watchId === 'number' && typeof reason === 'string' && typeof resumeRevision === 'number'
  );
}

function isHeartbeat(params: Unknown<HeartbeatParams>): params is HeartbeatParams {
  return typeof params.hasLeader === 'boolean';
}
