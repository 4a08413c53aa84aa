import {
  type ByteString,
  bytesFromText,
  type ClientIdentity,
  type ClientInfo,
  type ClientWatch,
  wireFromBytes,
} from '@lockstep/client/internal/protocol';
import type { KeyRange } from '../../store.ts';
import { type ProgramName, programOf } from './program-name.ts';

/** The part of a socket that is read, which keeps the service free of Node's types. */
export interface ClientSocket {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  readonly bytesRead: number;
  readonly bytesWritten: number;
  readonly destroyed: boolean;
  once(event: 'close', listener: () => void): unknown;
}

export interface ClientHeaders {
  readonly 'user-agent'?: string | readonly string[] | undefined;
  readonly origin?: string | readonly string[] | undefined;
}

export interface WatchPosition {
  readonly ranges: readonly KeyRange[];
  /** How many revisions have yet to be searched for the watch. */
  readonly behind: number;
}

interface Sample {
  readonly atMs: number;
  readonly requests: number;
  readonly receivedBytes: number;
  readonly sentBytes: number;
}

export type Activity = Pick<
  ClientInfo,
  'requestsPerSecond' | 'receivedBytesPerSecond' | 'sentBytesPerSecond'
>;

const keyLengthMax = 256;
const watchesShownMax = 5;

/** What a member knows about one connection. A request costs only a few assignments. */
export class ClientConnection {
  readonly id: number;
  /** The user of the latest request or login. */
  user: string | undefined;
  /** The sets of watches that are open, since each gRPC stream or HTTP response has its own. */
  readonly watchSets = new Set<{ positions(): Iterable<WatchPosition> }>();
  readonly #socket: ClientSocket;
  readonly #address: string;
  #api: ClientInfo['api'] | undefined;
  #program: ProgramName = {};
  #isBrowser = false;
  readonly #connectedAtMs: number;
  #requests = 0;
  #lastMethod: string | undefined;
  #lastKey: string | undefined;
  #isLastKeyText = false;
  #olderSample: Sample;
  #newerSample: Sample;

  constructor(id: number, socket: ClientSocket, nowMs: number) {
    const { remoteAddress = '', remotePort } = socket;
    this.id = id;
    this.#socket = socket;
    this.#address = `${remoteAddress.includes(':') ? `[${remoteAddress}]` : remoteAddress}:${remotePort}`;
    this.#connectedAtMs = nowMs;
    this.#olderSample = { atMs: nowMs, requests: 0, receivedBytes: 0, sentBytes: 0 };
    this.#newerSample = this.#olderSample;
  }

  /** Takes the headers of the first request, or of a later one that upgrades the connection. */
  describe(api: ClientInfo['api'], headers: ClientHeaders): void {
    if (api === this.#api || (api === 'http' && this.#api !== undefined)) return;
    this.#api = api;
    this.#program = programOf(String(headers['user-agent'] ?? ''));
    // Browsers send an origin with every WebSocket handshake, and a page can't suppress it.
    this.#isBrowser = headers.origin !== undefined;
  }

  get isBrowser(): boolean {
    return this.#isBrowser;
  }

  /** Every gRPC library names itself, but Lockstep's gateways don't. */
  get mayBeGateway(): boolean {
    return this.#api === 'grpc' && this.#program.program === undefined;
  }

  /** @param isText whether the request has its keys as text, as on the JSON API, or as bytes. */
  requested(method: string, request: object, isText: boolean): void {
    this.#requests++;
    const key = firstKeyOf(request);
    // Keep-alives and status calls would hide what the client works on.
    if (key === undefined && this.#lastKey !== undefined) return;
    this.#lastMethod = method;
    // Even a slice of a long key would keep all of it in memory.
    this.#lastKey = key !== undefined && key.length > keyLengthMax ? '' : key;
    this.#isLastKeyText = isText;
  }

  sample(nowMs: number): void {
    const { bytesRead: receivedBytes, bytesWritten: sentBytes } = this.#socket;
    this.#olderSample = this.#newerSample;
    this.#newerSample = { atMs: nowMs, requests: this.#requests, receivedBytes, sentBytes };
  }

  activity(nowMs: number): Activity {
    const since = this.#olderSample;
    // A new connection's handshake must not look like a flood.
    const seconds = Math.max(5, (nowMs - since.atMs) / 1000);
    const rate = (count: number): number => Math.round((10 * count) / seconds) / 10;
    return {
      requestsPerSecond: rate(this.#requests - since.requests),
      receivedBytesPerSecond: rate(this.#socket.bytesRead - since.receivedBytes),
      sentBytesPerSecond: rate(this.#socket.bytesWritten - since.sentBytes),
    };
  }

  *watches(): Generator<WatchPosition> {
    for (const watches of this.watchSets) yield* watches.positions();
  }

  identity(member: string): ClientIdentity {
    return {
      member,
      connectionId: this.id,
      address: this.#address,
      user: this.user,
      ...this.#program,
      isBrowser: this.#isBrowser || undefined,
    };
  }

  info(member: string, nowMs: number): ClientInfo {
    const watches = [...this.watches()].sort((one, other) => other.behind - one.behind);
    const [method, text] = [this.#lastMethod, this.#lastKey];
    const key = text && this.#isLastKeyText ? bytesFromText(text) : text;
    return {
      ...this.identity(member),
      api: this.#api ?? 'http',
      ageMs: Math.round(nowMs - this.#connectedAtMs),
      ...this.activity(nowMs),
      lastRequest:
        method === undefined ? undefined : { method, key: key ? shownKey(key) : undefined },
      watchCount: watches.length,
      watches: watches.slice(0, watchesShownMax).flatMap(watchInfoOf),
    };
  }
}

function watchInfoOf({ ranges: [range], behind }: WatchPosition): ClientWatch[] {
  if (range === undefined) return [];
  const rangeEnd = range.rangeEnd === '' ? undefined : shownKey(range.rangeEnd);
  return [{ key: shownKey(range.key), rangeEnd, behind }];
}

function shownKey(bytes: string): ClientWatch['key'] {
  return wireFromBytes(bytes.slice(0, keyLengthMax) as ByteString);
}

interface KeyedRequest {
  readonly key?: unknown;
  readonly prefix?: unknown;
  readonly success?: readonly Readonly<Record<string, unknown>>[];
}

/** Accepts a store request, or the params of a JSON call. */
function firstKeyOf(request: KeyedRequest): string | undefined {
  const key = request.key ?? request.prefix;
  if (typeof key === 'string') return key;
  const first = request.success?.[0];
  const inner = first?.request ?? first?.put ?? first?.range ?? first?.deleteRange;
  return inner === undefined ? undefined : firstKeyOf(inner as KeyedRequest);
}
