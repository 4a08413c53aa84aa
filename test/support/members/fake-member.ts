import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import {
  type ErrorCode,
  formatError,
  formatNotification,
  type KeySelector,
  type MemberInfo,
  type MethodName,
  RequestError,
  type RequestId,
  subprotocol,
  type WatchEndReason,
  type WireBytes,
  webSocketPath,
} from '@lockstep/client/internal/protocol';
import { type WebSocket, WebSocketServer } from 'ws';
import { JsonApi } from '../../../server/src/api/json/json-api.ts';
import { decodeRange } from '../../../server/src/api/json/key-value-codec.ts';
import { putRequest, rangeRequest } from '../../../server/src/api/json/requests.ts';
import { ProtocolConnection } from '../../../server/src/api/json/ws/protocol-connection.ts';
import { anyone } from '../../../server/src/service/caller.ts';
import { MemberService } from '../../../server/src/service/member-service.ts';
import type { KeyValue, Store } from '../../../server/src/store.ts';
import { storeWith } from './store-with.ts';
import { TestStore } from './test-store.ts';

export interface SeenRequest {
  readonly method: MethodName;
  readonly params: Record<string, unknown>;
  /** The number of the connection, from 1. */
  readonly connection: number;
}

interface Connection {
  readonly number: number;
  readonly socket: WebSocket;
  readonly protocol: ProtocolConnection;
  /** Requests whose answers are dropped. */
  readonly swallowed: Set<RequestId>;
}

export interface FakeOptions {
  /** The store of the cluster, shared by its members. */
  readonly store?: TestStore;
  readonly memberId?: string;
  readonly port?: number;
}

/** Small, so that few keys need several chunks. */
export const pairsPerChunk = 3;

/**
 * A member for client tests: the real protocol over a {@link TestStore}, and a WebSocket server
 * that can refuse or cut connections, send nothing, delay requests, drop answers, or return any
 * error.
 */
export class FakeMember {
  readonly store: TestStore;
  readonly memberId: string;
  clusterId = '77';
  historyId: string | undefined;
  formerClusterIds: readonly string[] | undefined;
  /** If false, the member accepts connections but sends no heartbeat. */
  greets = true;
  /** What the first heartbeat of a connection reports. */
  hasLeader = true;
  readonly seen: SeenRequest[] = [];
  /**
   * The client addresses in the answer to `cluster.members`; by default the address of this member.
   */
  memberAddresses: string[] | undefined;
  leaderId: string;
  connectionsMade = 0;
  readonly #connections = new Set<Connection>();
  readonly #planned: { readonly method: MethodName; readonly answer: 'swallow' | RequestError }[] =
    [];
  readonly #waiters: { readonly method: MethodName; readonly resolve: (r: SeenRequest) => void }[] =
    [];
  readonly #ownStore: Store;
  #server: WebSocketServer;
  #port: number;
  #held: (() => void)[] | undefined;

  private constructor(
    server: WebSocketServer,
    { store = new TestStore(), memberId = '1' }: FakeOptions,
  ) {
    this.#server = server;
    this.#port = (server.address() as AddressInfo).port;
    this.store = store;
    this.memberId = memberId;
    this.leaderId = memberId;
    this.#ownStore = this.#storeOfMember();
    this.#accept();
  }

  static async start(options: FakeOptions = {}): Promise<FakeMember> {
    return new FakeMember(await listen(options.port ?? 0), options);
  }

  /** Returns the store with the answers that are specific to this member. */
  #storeOfMember(): Store {
    const { store } = this;
    return storeWith(store, {
      'cluster.members': async () => ({ members: this.#members(), stamp: store.stamp() }),
      status: () => {
        const { clusterId, memberId, leaderId } = this;
        return { ...store.status(), clusterId, memberId, leaderId, name: `m${memberId}` };
      },
      'maintenance.moveLeader': async ({ targetId }) => {
        if (this.leaderId !== this.memberId) throw new RequestError('not_leader');
        this.leaderId = targetId;
        return { stamp: store.stamp() };
      },
      'kv.scan': (request, options) =>
        store.run(
          'kv.scan',
          { ...request, limit: Math.min(request.limit, pairsPerChunk) },
          options,
        ),
    });
  }

  get address(): string {
    return `127.0.0.1:${this.#port}`;
  }

  get connections(): number {
    return this.#connections.size;
  }

  /** Writes to the store directly. */
  put(key: WireBytes, value: WireBytes): void {
    void this.store.run('kv.put', putRequest({ key, value }));
  }

  putAll(keys: readonly string[], value: string): void {
    const success = keys.map((key) => {
      return { type: 'put', request: putRequest({ key, value }) } as const;
    });
    void this.store.run('kv.txn', { compares: [], success, failure: [] });
  }

  /** Compacts at a revision, which may be a future one. */
  compact(revision: number): void {
    const advance = revision > this.store.revision;
    void this.store.run('kv.compact', { revision, physical: false, advance });
  }

  delete(selector: KeySelector): void {
    void this.store.run('kv.deleteRange', { ...decodeRange(selector), prevKv: false });
  }

  async pairs(selector: KeySelector): Promise<readonly KeyValue[]> {
    const local = { serializable: true };
    return (await this.store.run('kv.range', rangeRequest(selector), local)).kvs;
  }

  seenOf(method: MethodName): SeenRequest[] {
    return this.seen.filter((request) => request.method === method);
  }

  /** Resolves with the next request of this method. */
  next(method: MethodName): Promise<SeenRequest> {
    return new Promise((resolve) => this.#waiters.push({ method, resolve }));
  }

  /** Refuses the next request of this method with an error. */
  failNext(method: MethodName, code: ErrorCode, message?: string): void {
    this.#planned.push({ method, answer: new RequestError(code, message) });
  }

  /** Runs the next request of this method, but drops the answer. */
  swallowNext(method: MethodName): void {
    this.#planned.push({ method, answer: 'swallow' });
  }

  /** Delays requests; the returned function runs them in order. */
  hold(): () => void {
    const held: (() => void)[] = [];
    this.#held = held;
    return () => {
      this.#held = undefined;
      for (const run of held) run();
    };
  }

  /** Terminates all connections without a close frame. */
  cut(): void {
    for (const { socket } of this.#connections) socket.terminate();
  }

  /** Closes all connections as a stopping member does (protocol [W-13]). */
  stopInOrder(): void {
    for (const { socket } of this.#connections) socket.close(1001, 'the member is stopping');
  }

  /** Terminates all connections and refuses new ones. */
  async refuse(): Promise<void> {
    this.cut();
    this.#server.close();
    await once(this.#server, 'close');
  }

  /** Stops this member and starts one with an empty store at the same address. */
  async replace(
    identity: Partial<Pick<FakeMember, 'clusterId' | 'historyId' | 'formerClusterIds'>> = {},
  ): Promise<FakeMember> {
    await this.refuse();
    const next = await FakeMember.start({ port: this.#port });
    return Object.assign(next, identity);
  }

  async listenAgain(): Promise<void> {
    this.#server = await listen(this.#port);
    this.#accept();
  }

  heartbeat(hasLeader = true): void {
    this.#broadcast(this.#heartbeat(hasLeader));
  }

  /** Sends a text frame unchanged to every connection. */
  sendRaw(text: string): void {
    this.#broadcast(text);
  }

  /** Sends progress notifications to the watches with `progressNotify`. */
  progress(): void {
    this.store.progress();
  }

  endWatches(reason: WatchEndReason): void {
    this.store.endWatches(reason);
  }

  async stop(): Promise<void> {
    this.#planned.length = 0;
    this.#held = undefined;
    if (this.#server.address() !== null) await this.refuse();
  }

  #heartbeat(hasLeader: boolean): string {
    const { clusterId, memberId, historyId, formerClusterIds } = this;
    const { revision } = this.store;
    return formatNotification('heartbeat', {
      clusterId,
      memberId,
      revision,
      hasLeader,
      offersTurns: true,
      ...(historyId === undefined ? {} : { historyId }),
      ...(formerClusterIds === undefined ? {} : { formerClusterIds }),
    });
  }

  #broadcast(text: string): void {
    for (const { socket } of this.#connections) socket.send(text);
  }

  #accept(): void {
    this.#server.on('connection', (socket) => {
      const connection = this.#connect(socket);
      this.#connections.add(connection);
      if (this.greets) socket.send(this.#heartbeat(this.hasLeader));
      socket.on('message', (data) => this.#message(connection, String(data)));
      socket.on('close', () => {
        this.#connections.delete(connection);
        connection.protocol.close();
      });
    });
  }

  #connect(socket: WebSocket): Connection {
    const swallowed = new Set<RequestId>();
    const isSwallowed = (text: string): boolean =>
      swallowed.size > 0 && swallowed.delete((JSON.parse(text) as { id: RequestId }).id);
    const protocol = new ProtocolConnection({
      // A new service for each connection, because a service keeps the cluster id, which a test may
      // change in between.
      api: new JsonApi(
        new MemberService({ store: this.#ownStore, version: '0.1.0', wallMs: () => 0 }),
      ),
      caller: anyone,
      outlet: {
        send: (text) => {
          if (!isSwallowed(text)) socket.send(text);
        },
        isWritable: () => true,
        setReading: () => {},
        finish: () => socket.close(),
      },
    });
    return { number: ++this.connectionsMade, socket, protocol, swallowed };
  }

  #message({ number, socket, protocol, swallowed }: Connection, text: string): void {
    const { id, method, params } = JSON.parse(text) as SeenRequest & { readonly id: RequestId };
    const seen = { method, params, connection: number };
    this.seen.push(seen);
    const at = this.#waiters.findIndex((one) => one.method === method);
    const [waiter] = at < 0 ? [] : this.#waiters.splice(at, 1);
    // Run the request first, so that a watch gets all events that the test triggers afterwards.
    setImmediate(() => waiter?.resolve(seen));
    const planned = this.#planned.findIndex((one) => one.method === method);
    const answer = planned < 0 ? undefined : this.#planned.splice(planned, 1)[0]?.answer;
    const run = (): void => {
      if (answer instanceof RequestError) return socket.send(formatError(id, answer.toWire()));
      if (answer === 'swallow') swallowed.add(id);
      protocol.receive(text);
    };
    if (this.#held === undefined) run();
    else this.#held.push(run);
  }

  #members(): readonly MemberInfo[] {
    const addresses = this.memberAddresses ?? [this.address];
    return addresses.map((clientAddress, at) => {
      const memberId = this.memberAddresses === undefined ? this.memberId : String(at + 1);
      const name = `m${memberId}`;
      return { memberId, name, clientAddress, peerAddress: '127.0.0.1:1', isLearner: false };
    });
  }
}

async function listen(port: number): Promise<WebSocketServer> {
  const server = new WebSocketServer({
    host: '127.0.0.1',
    port,
    path: webSocketPath,
    perMessageDeflate: false,
    handleProtocols: (offered) => (offered.has(subprotocol) ? subprotocol : false),
  });
  await once(server, 'listening');
  return server;
}
