import type { Duplex } from 'node:stream';
import { getHeapStatistics } from 'node:v8';
import { limits } from '@lockstep/client/internal/protocol';
import type { ApiReadings, ProcessReadings } from '../../metrics/metric-types.ts';
import type { Service } from '../../service/service.ts';
import { type ConsoleFile, consoleHandler } from '../console/static-files.ts';
import { EtcdApi } from '../etcd/etcd-api.ts';
import { CallCounts } from '../etcd/grpc/call-counts.ts';
import { EtcdJsonApi } from '../etcd/json/etcd-json-api.ts';
import { etcdMethods } from '../etcd/services/all-services.ts';
import { apiVersion, clusterVersion, storageVersion } from '../etcd/version.ts';
import { HttpApi } from '../json/http/http-api.ts';
import { JsonApi } from '../json/json-api.ts';
import { WebSocketApi } from '../json/ws/websocket-api.ts';
import { LargeResponses } from '../large-responses.ts';
import { renderMetrics } from '../metrics/render-metrics.ts';
import { ReceiveBudget } from '../receive-budget.ts';
import { SendBudget } from '../send-budget.ts';
import { type ApiLimits, defaultApiLimits, sweepMsOf } from './api-limits.ts';
import { type ClientPort, openPort, type PortTls, serverSettings } from './client-port.ts';
import { attachHandlers } from './http-routing.ts';
import { NonGrpcStreams } from './non-grpc-streams.ts';
import { OriginGuard } from './origin-guard.ts';
import { StalledResponses } from './stalled-responses.ts';
import { StatusPorts } from './status-ports.ts';

export interface ApisOptions {
  readonly service: Service;
  /**
   * host:port to listen on (`[::1]:2379` for IPv6; port 0 selects a free port), or the result of
   * {@link openPort}.
   */
  readonly listen: string | ClientPort;
  /** If set, the port accepts only TLS. Ignored if `listen` is a {@link ClientPort}. */
  readonly tls?: PortTls | undefined;
  /** The advertised client address, host:port. */
  readonly advertise?: string | undefined;
  /** Whether this is a gateway, whose etcd member list shows `advertise` for every member. */
  readonly isGateway?: boolean;
  /** Further origins or hosts whose web pages may use this member; `*` allows any. */
  readonly allowOrigins?: readonly string[] | undefined;
  /** Extra Host header names allowed when reading keys without TLS; `*` allows any. */
  readonly hostWhitelist?: readonly string[] | undefined;
  /** Scheme of the peer URLs in etcd's member list. Default: http. */
  readonly peerScheme?: 'http' | 'https' | undefined;
  readonly limits?: Partial<ApiLimits> | undefined;
  /** Resource use of the process, for `/metrics`. */
  readonly process?: (() => ProcessReadings) | undefined;
  /** Returns the common name of the client's verified certificate, if any. */
  readonly commonNameOf?: ((socket: Duplex) => string | undefined) | undefined;
  /** The files of the console page; undefined if they were not built. */
  readonly console?: readonly ConsoleFile[] | undefined;
}

export interface Apis {
  /** The bound address, host:port. */
  readonly address: string;
  readonly port: number;
  counts(): ApiReadings;
  /**
   * Opens another port, which serves only the health and metrics paths.
   * @param isTls accepts only TLS connections, as the client port does.
   * @returns the bound address, host:port.
   * @throws Error if the address is malformed, in use or not local.
   */
  openStatusPort(address: string, isTls?: boolean): Promise<string>;
  /**
   * Stops accepting connections, ends watches with `server_stopped` and completes the requests in
   * progress. Closes the remaining connections after `stopMs`. Never rejects; further calls return
   * the same promise.
   */
  stop(): Promise<void>;
}

/**
 * The stall timeout for a client that keeps others waiting, because the shared budget for unread
 * bytes is exhausted or its large response blocks a queue of reads.
 */
const overloadStallMs = 5_000;
/** How often request rates are sampled. */
const rateSampleMs = 5_000;

/**
 * Serves all APIs, the metrics and the console on the client port.
 * @throws Error if the address is malformed, in use or not local.
 */
export async function startApis(options: ApisOptions): Promise<Apis> {
  const allowed = { ...defaultApiLimits, ...options.limits };
  const port =
    typeof options.listen === 'string'
      ? await openPort(options.listen, allowed, options.tls)
      : options.listen;
  const { server } = port;
  const sweepMs = sweepMsOf(allowed);
  const { service, commonNameOf } = options;
  const budgets = createBudgets(service);
  const { unsent, large, unfinished } = budgets;
  const api = new JsonApi(service, unsent);
  const webSockets = new WebSocketApi({
    api,
    unsent,
    unfinished,
    requestMs: allowed.requestMs,
    heartbeatMs: allowed.heartbeatMs,
    silenceSweeps: Math.ceil(allowed.silenceMs / sweepMs),
  });
  const methods = etcdMethods(service, {
    clientScheme: port.tls === undefined ? 'http' : 'https',
    peerScheme: options.peerScheme ?? 'http',
    gateway: options.isGateway === true ? options.advertise : undefined,
  });
  const etcdApi = {
    service,
    ...budgets,
    methods,
    counts: new CallCounts(methods),
    silenceMs: allowed.quietMs,
    requestMs: allowed.requestMs,
  };
  const gateway = new EtcdJsonApi(etcdApi);
  const counts = (): ApiReadings => ({
    webSockets: webSockets.connections,
    unsentBytes: unsent.bytes + large.unsentBytes,
  });
  const guard = originGuard(options, port.address);
  const page = consoleHandler(options.console, port.tls === undefined ? 'ws' : 'wss');
  const http = new HttpApi({
    api,
    unfinished,
    heartbeatMs: allowed.heartbeatMs,
    commonNameOf,
    metrics: () => {
      const own = { apis: counts(), grpc: etcdApi.counts.readings(), etcd: etcdVersions };
      return renderMetrics({ ...service.readings(), ...own }, options.process?.());
    },
    console: (path, request) => page(path, request.headers, guard.membersFor(request)),
    etcd: etcdVersions,
  });
  server.on('checkExpectation', ({ socket }) => port.firstRequests.received(socket));
  const apis = { http, gateway, webSockets };
  const responses = new StalledResponses();
  const wiring = { ...apis, responses, guard, service, commonNameOf };
  const { request, continueRequest } = attachHandlers(server, wiring);
  const status = new StatusPorts(serverSettings(allowed), request, port.tls);
  const plain = new NonGrpcStreams({ request, continueRequest }, allowed.stallMs);
  const etcd = new EtcdApi({
    ...etcdApi,
    commonNameOf,
    firstRequestMs: allowed.firstRequestMs,
    other: (stream, socket) => plain.take(stream, socket),
  });
  port.http2.open((socket, begunAt) => etcd.accept(socket, begunAt));
  port.early.release();
  service.clients.yieldToOthers = () => new Promise((resolve) => setImmediate(resolve));
  const timers = [
    setInterval(() => service.clients.tick(), 1_000),
    setInterval(service.startRequestHistory(), rateSampleMs),
    setInterval(() => sweep({ ...apis, etcd }, responses, budgets, allowed), sweepMs),
  ];
  let stopped: Promise<void> | undefined;
  const stop = async () => {
    port.firstRequests.destroy();
    port.tls?.cut();
    await Promise.all([status.close(), stopApis(port, { ...apis, etcd }, allowed.stopMs)]);
    for (const timer of timers) clearInterval(timer);
  };
  return {
    address: port.address,
    port: port.port,
    counts,
    openStatusPort: (address, isTls) => status.open(address, isTls),
    stop: () => {
      stopped ??= stop();
      return stopped;
    },
  };
}

interface Budgets {
  readonly unsent: SendBudget;
  readonly large: LargeResponses;
  readonly unfinished: ReceiveBudget;
}

/** Returns the limits on the memory that all clients together can take. */
function createBudgets(service: Service): Budgets {
  // In a container with less than 512 MiB, V8's limit is more than the process can have.
  const memoryBytes = process.constrainedMemory() || Number.POSITIVE_INFINITY;
  const heapBytesMax = Math.min(
    getHeapStatistics().heap_size_limit,
    Math.max(memoryBytes / 2, memoryBytes - 128 * 2 ** 20),
  );
  const bytesMax = Math.min(limits.unsentBytesPerMemberMax, Math.floor(heapBytesMax / 8));
  return {
    unsent: new SendBudget(bytesMax),
    large: new LargeResponses(Math.floor(heapBytesMax / 4), service),
    unfinished: new ReceiveBudget(bytesMax),
  };
}

function originGuard(options: ApisOptions, listen: string): OriginGuard {
  const { service } = options;
  return new OriginGuard({
    listen,
    advertise: options.advertise,
    allowOrigins: options.allowOrigins ?? [],
    hostWhitelist: options.hostWhitelist ?? [],
    verifiesCallers: () => service.authentication.isEnabled,
    memberAddresses: () => service.status().clientAddresses ?? [],
  });
}

const etcdVersions = {
  etcdserver: apiVersion,
  etcdcluster: clusterVersion,
  storage: storageVersion,
};

/** Disconnects clients that read nothing or send nothing for too long. */
function sweep(
  { webSockets, gateway, etcd }: OpenApis,
  responses: StalledResponses,
  { unsent }: Budgets,
  allowed: ApiLimits,
): void {
  const blockingMs = Math.min(overloadStallMs, allowed.stallMs);
  const stallMs = unsent.isUsedUp ? blockingMs : allowed.stallMs;
  webSockets.sweep(Math.ceil(stallMs / sweepMsOf(allowed)));
  gateway.sweep({ stallMs, blockingMs });
  etcd.sweep({ stallMs, blockingMs });
  // Plain HTTP responses need sweeping only while they hold up others; normally Node's socket
  // timeout handles stalls.
  responses.sweep(blockingMs, unsent.isUsedUp ? undefined : gateway.blockingResponses());
}

interface OpenApis {
  readonly http: HttpApi;
  readonly gateway: EtcdJsonApi;
  readonly webSockets: WebSocketApi;
  readonly etcd: EtcdApi;
}

async function stopApis(
  { server, listeners }: ClientPort,
  { http, gateway, webSockets, etcd }: OpenApis,
  stopMs: number,
): Promise<void> {
  const closed = listeners.close();
  http.stop();
  server.closeIdleConnections();
  const cut = setTimeout(() => {
    webSockets.terminate();
    gateway.terminate();
    etcd.terminate();
    server.closeAllConnections();
  }, stopMs);
  await Promise.all([webSockets.stop(), gateway.stop(), etcd.stop(), closed]);
  clearTimeout(cut);
}
