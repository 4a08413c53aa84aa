import type { WireError } from './errors.ts';
import type { TurnNotice } from './lock-queue-model.ts';
import type { MethodName, ParamsOf, ResultOf } from './methods.ts';
import type {
  HeartbeatParams,
  WatchEndParams,
  WatchEventsParams,
  WatchProgressParams,
} from './watch-model.ts';

/** Protocol [W-3]: repeated in the response; absent for a notification. */
export type RequestId = string | number | null;

export interface RequestFrame<Name extends MethodName = MethodName> {
  readonly jsonrpc: '2.0';
  readonly id?: RequestId | undefined;
  readonly method: Name;
  readonly params?: ParamsOf<Name> | undefined;
}

export interface ResultFrame<Name extends MethodName = MethodName> {
  readonly jsonrpc: '2.0';
  readonly id: RequestId;
  readonly result: ResultOf<Name>;
}

/** `id` is null if the id of the request could not be read. */
export interface ErrorFrame {
  readonly jsonrpc: '2.0';
  readonly id: RequestId;
  readonly error: WireError;
}

export interface Notifications {
  'watch.events': WatchEventsParams;
  'watch.progress': WatchProgressParams;
  'watch.end': WatchEndParams;
  'watch.turn': TurnNotice;
  heartbeat: HeartbeatParams;
}

export type NotificationName = keyof Notifications;

export type NotificationFrame = {
  readonly [Name in NotificationName]: {
    readonly jsonrpc: '2.0';
    readonly method: Name;
    readonly params: Notifications[Name];
  };
}[NotificationName];

export type ServerFrame = ResultFrame | ErrorFrame | NotificationFrame;

export function formatRequest<Name extends MethodName>(
  id: RequestId,
  method: Name,
  params: ParamsOf<Name>,
): string {
  return `{"jsonrpc":"2.0","id":${formatId(id)},"method":"${method}","params":${JSON.stringify(params)}}`;
}

export function formatResult(id: RequestId, result: ResultOf<MethodName>): string {
  return formatResultJson(id, JSON.stringify(result));
}

/** @param json the serialized result. */
export function formatResultJson(id: RequestId, json: string): string {
  return `{"jsonrpc":"2.0","id":${formatId(id)},"result":${json}}`;
}

export function formatError(id: RequestId, error: WireError): string {
  return `{"jsonrpc":"2.0","id":${formatId(id)},"error":${JSON.stringify(error)}}`;
}

export function formatNotification<Name extends NotificationName>(
  method: Name,
  params: Notifications[Name],
): string {
  return `{"jsonrpc":"2.0","method":"${method}","params":${JSON.stringify(params)}}`;
}

/**
 * Protocol [W-32]: formats a `watch.events` frame with a body that is shared by all connections.
 * @param body the JSON text of the params, without braces and without `watchIds`.
 */
export function formatWatchEvents(watchIds: readonly number[], body: string): string {
  return `{"jsonrpc":"2.0","method":"watch.events","params":{"watchIds":[${watchIds.join()}],${body}}}`;
}

function formatId(id: RequestId): string {
  return typeof id === 'number' ? String(id) : JSON.stringify(id);
}
