import type { Endpoint, Scenario } from './model.ts';
import type { Options, Part } from './options.ts';
import { usualValueBytes } from './workload.ts';

const inFlightPerConnection = 10;
const defaultClients = [1, 100, 500];
const defaultWorkers = [1, 100];
const watchShapes = [
  { connections: 10, perConnection: 100 },
  { connections: 1000, perConnection: 1 },
];
const clientsForVariants = 100;
const largeValueBytes = 16 * 1024;
const fewLocksPerSecond = 20;

type PartScenario = Pick<Scenario, 'operation' | 'connections' | 'perConnection'> &
  Partial<Scenario>;

export function planScenarios({ members, parts, clients, delays }: Options): Scenario[] {
  return members.flatMap((count) =>
    parts.flatMap((part) =>
      partScenarios(part, clients).map((scenario) => ({
        members: count,
        valueBytes: usualValueBytes,
        tls: false,
        rate: 0,
        roundTripMs: 0,
        ...scenario,
        ...(part === 'contended' ? delays : {}),
      })),
    ),
  );
}

function partScenarios(part: Part, clients: Options['clients']): PartScenario[] {
  switch (part) {
    case 'put':
    case 'get':
      return (clients ?? defaultClients).map((count) => ({
        operation: part,
        ...shape(count),
      }));
    case 'large':
    case 'tls':
      return (['put', 'get'] as const).map((operation) => ({
        operation,
        ...shape(clients?.at(-1) ?? clientsForVariants),
        tls: part === 'tls',
        valueBytes: part === 'large' ? largeValueBytes : usualValueBytes,
      }));
    case 'watch':
      return watchShapes.map((watches) => ({ operation: 'watch', ...watches }));
    case 'locks':
      return (clients ?? defaultWorkers).map((workers) => ({
        operation: 'lock',
        connections: 1,
        perConnection: workers,
      }));
    case 'contended':
      return [0, 20].map((taskMs) => ({
        operation: 'lock',
        connections: 4,
        perConnection: 5,
        taskMs,
      }));
    case 'network':
      return [{ operation: 'lock', connections: 1, perConnection: 1, roundTripMs: 1 }];
    case 'few-locks':
      return [{ operation: 'lock', connections: 1, perConnection: 1, rate: fewLocksPerSecond }];
    case 'hand-over':
    case 'lock-loss':
    case 'dead-holder':
    case 'long-queues':
    case 'open-mutex':
    case 'open-semaphore':
    case 'fan-out':
    case 'failover':
    case 'frozen':
    case 'idle':
    case 'command':
    case 'wide':
      return [];
  }
}

/**
 * Returns the connections and requests for a number of clients, as etcd's benchmark tool counts
 * clients: 100 clients are 10 connections with 10 requests in flight each, and 500 are 50
 * connections with 10.
 */
function shape(clients: number): Pick<Scenario, 'connections' | 'perConnection'> {
  return clients < inFlightPerConnection
    ? { connections: clients, perConnection: 1 }
    : {
        connections: Math.round(clients / inFlightPerConnection),
        perConnection: inFlightPerConnection,
      };
}

/**
 * Returns the target of each connection: the leader for puts, and otherwise all members in turn,
 * from the leader on.
 */
export function connectionTargets(
  scenario: Scenario,
  endpoints: readonly [Endpoint, ...Endpoint[]],
): Endpoint[] {
  const [leader] = endpoints;
  return Array.from({ length: scenario.connections }, (_, index) =>
    scenario.operation === 'put' ? leader : (endpoints[index % endpoints.length] ?? leader),
  );
}

export function describe(scenario: Scenario): string {
  const { operation, connections, perConnection, valueBytes, tls, rate, taskMs } = scenario;
  if (operation === 'watch') return `watch ${connections} x ${perConnection}`;
  if (rate > 0) return `lock ${rate} times a second`;
  const clients = connections * perConnection;
  const latency = describeDelays(scenario);
  const tasks = taskMs ? `, ${taskMs} ms tasks` : '';
  if (operation === 'lock' && connections > 1)
    return `one lock, ${clients} contenders${tasks}${latency}`;
  if (operation === 'lock') return `lock ${clients} worker${clients === 1 ? '' : 's'}${latency}`;
  const variant = (valueBytes > usualValueBytes ? ', 16 KiB' : '') + (tls ? ', TLS' : '');
  return `${operation} ${clients} client${clients === 1 ? '' : 's'}${variant}`;
}

export function describeDelays({
  roundTripMs,
  diskMs = 0,
}: Pick<Scenario, 'roundTripMs' | 'diskMs'>): string {
  const disk = diskMs > 0 ? `, ${diskMs} ms added to the disk` : '';
  return roundTripMs > 0 ? `${disk}, ${roundTripMs} ms round trip` : disk;
}
