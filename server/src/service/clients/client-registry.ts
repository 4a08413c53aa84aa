import type { ClientInfo, ReaderInfo, WatchReportParams } from '@lockstep/client/internal/protocol';
import { overlap, spanOf } from '../../core/key-spans.ts';
import {
  type Activity,
  ClientConnection,
  type ClientHeaders,
  type ClientSocket,
} from './client-connection.ts';
import { ReaderReports, rangeOfFolder } from './reader-reports.ts';

export interface LocalClients {
  readonly clients: readonly ClientInfo[];
  readonly count: number;
  readonly isComplete: boolean;
}

export interface LocalReaders {
  readonly readers: readonly ReaderInfo[];
  readonly gateways: number;
  readonly isComplete: boolean;
}

/** Rates are averaged over one to two of these periods. */
const ticksPerSample = 30;
/** The size of one member's answer as JSON. */
const answerLengthMax = 4 * 1024 * 1024;
/** A list yields to other requests after this long. */
const stepMs = 4;

/** The connections of this member or gateway, on all APIs. */
export class ClientRegistry {
  readonly readers = new ReaderReports();
  /** Resolves in a later iteration of the event loop. */
  yieldToOthers: () => Promise<void> = async () => {};
  readonly #connections = new Map<ClientSocket, ClientConnection>();
  readonly #monotonicMs: () => number;
  #lastId = 0;
  #ticks = 0;

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs;
  }

  /** Returns the connection on which a request with these headers arrived. */
  of(socket: ClientSocket, api: ClientInfo['api'], headers: ClientHeaders): ClientConnection {
    const connection = this.#connections.get(socket) ?? this.#add(socket);
    connection.describe(api, headers);
    return connection;
  }

  #add(socket: ClientSocket): ClientConnection {
    const added = new ClientConnection(++this.#lastId, socket, this.#monotonicMs());
    if (socket.destroyed) return added;
    this.#connections.set(socket, added);
    socket.once('close', () => {
      this.#connections.delete(socket);
      this.readers.forget(added);
    });
    return added;
  }

  /** Call once a second. Samples only some sockets, because asking thousands would block. */
  tick(): void {
    const [turn, nowMs] = [this.#ticks++ % ticksPerSample, this.#monotonicMs()];
    for (const connection of this.#connections.values())
      if (connection.id % ticksPerSample === turn) connection.sample(nowMs);
  }

  async clients(member: string, limit: number): Promise<LocalClients> {
    const ranked: { readonly connection: ClientConnection; readonly load: number }[] = [];
    await this.#visit([...this.#connections.values()], (connection) => {
      ranked.push({ connection, load: loadOf(connection.activity(this.#monotonicMs())) });
    });
    ranked.sort((one, other) => other.load - one.load);
    const answer = new BoundedList<ClientInfo>();
    await this.#visit(ranked.slice(0, limit), ({ connection }) => {
      if (answer.isComplete) answer.add(connection.info(member, this.#monotonicMs()));
    });
    return { clients: answer.items, count: ranked.length, isComplete: answer.isComplete };
  }

  async readersOf(member: string, folder: string): Promise<LocalReaders> {
    const answer = new BoundedList<ReaderInfo>();
    const isReader = ({ folders }: WatchReportParams): boolean =>
      folders.some((one) => one.startsWith(folder) || folder.startsWith(one));
    // Programs come first, so that a page's visitors can't crowd them out.
    for (const isBrowser of [false, true]) {
      await this.#visit(this.readers.all(), ([connection, report]) => {
        if (answer.isComplete && connection.isBrowser === isBrowser && isReader(report))
          answer.add({ ...connection.identity(member), ...report });
      });
    }
    const span = spanOf(rangeOfFolder(folder));
    let gateways = 0;
    await this.#visit([...this.#connections.values()], (connection) => {
      if (!connection.mayBeGateway) return;
      if (
        connection.watches().some(({ ranges }) => ranges.some((one) => overlap(spanOf(one), span)))
      )
        gateways++;
    });
    const isComplete = answer.isComplete && this.readers.isComplete;
    return { readers: answer.items, gateways, isComplete };
  }

  async #visit<Item>(items: Iterable<Item>, visit: (item: Item) => void): Promise<void> {
    let sinceMs = this.#monotonicMs();
    for (const item of items) {
      visit(item);
      if (this.#monotonicMs() - sinceMs < stepMs) continue;
      await this.yieldToOthers();
      sinceMs = this.#monotonicMs();
    }
  }
}

/** A kilobyte counts as much as a request, so that both scans and floods come first. */
export function loadOf(activity: Activity): number {
  const bytes = activity.receivedBytesPerSecond + activity.sentBytesPerSecond;
  return activity.requestsPerSecond + bytes / 1000;
}

class BoundedList<Item> {
  readonly items: Item[] = [];
  #length = 0;

  get isComplete(): boolean {
    return this.#length <= answerLengthMax;
  }

  add(item: Item): void {
    this.#length += JSON.stringify(item).length;
    if (this.isComplete) this.items.push(item);
  }
}
