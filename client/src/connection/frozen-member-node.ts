import type { Call } from '../calls/call.ts';
import type { Clock } from '../clock.ts';
import type { ConnectionMachine, ConnectionSettings } from './connection.ts';
import {
  broken,
  type ClientTls,
  type Dial,
  endpointUrl,
  isDomain,
  type Transport,
  type TransportHandler,
} from './transport.ts';

/** A step takes 250 ms with the default of `silenceMs`. */
const stepsPerSilence = 20;
const stepsToPing = 2;
const stepsToSearch = 5;
/** Leaves time to try five other endpoints before the attempt to connect times out. */
const stepsToGreet = 3;
/** A ping waits behind the requests, so that each such amount of them adds a step. */
const bytesPerStep = 128 * 1024;
/** Each search within this time adds {@link stepsToSearch}, so that clients of a slow cluster stay. */
const recentMs = 30_000;

interface Dependencies {
  readonly machine: ConnectionMachine;
  readonly settings: ConnectionSettings;
  readonly clock: Clock;
  callsInFlight(): Iterable<Call>;
}

/** Returns a dial function whose connections end if their member freezes while a call waits. */
export function leavingFrozenMembers(dial: Dial, dependencies: Dependencies): Dial {
  const client = { ...dependencies, dial, searchedAt: [] };
  return (url, handler, tls) => new WatchedTransport(client, url, handler, tls);
}

interface WatchingClient extends Dependencies {
  readonly dial: Dial;
  searchedAt: number[];
}

type Suspicion =
  | { readonly kind: 'silent'; readonly steps: number }
  | { readonly kind: 'searching'; readonly untried: string[]; readonly trials: Transport[] };

const justHeard: Suspicion = { kind: 'silent', steps: 0 };

/**
 * Pings a member that sends nothing while a call waits. A member that only waits for its disk or
 * its leader answers the ping. Otherwise the client tries the other endpoints, and leaves once one
 * of them greets it: its own network may be at fault, or it may reach no other member. A
 * connection that gets no greeting is left in the same way.
 *
 * The silence is counted in steps, because a process that was blocked reads its sockets between two
 * timers.
 */
class WatchedTransport implements Transport {
  readonly #client: WatchingClient;
  readonly #handler: TransportHandler;
  readonly #tls: ClientTls | undefined;
  readonly #transport: Transport;
  #isGreeted = false;
  #suspicion = justHeard;
  #cancelStep: (() => void) | undefined;

  constructor(client: WatchingClient, ...[url, handler, tls]: Parameters<Dial>) {
    this.#client = client;
    this.#handler = handler;
    this.#tls = tls;
    const watching: TransportHandler = {
      opened: () => handler.opened(),
      frame: (text, message) => {
        if (this.#isGreeted) this.#endSuspicion();
        else this.#stop();
        this.#isGreeted = true;
        handler.frame(text, message);
      },
      alive: () => {
        this.#endSuspicion();
        handler.alive();
      },
      closed: (end) => {
        this.#stop();
        handler.closed(end);
      },
    };
    this.#transport = client.dial(url, watching, tls);
    this.#watch();
  }

  send(frames: readonly string[]): void {
    this.#transport.send(frames);
    this.#watch();
  }

  close(isCancelled?: boolean): void {
    this.#stop();
    this.#transport.close(isCancelled);
  }

  #watch(): void {
    if (this.#cancelStep === undefined && this.#transport.ping !== undefined) this.#scheduleStep();
  }

  #scheduleStep(): void {
    const { clock, settings } = this.#client;
    this.#cancelStep = clock.after(settings.silenceMs / stepsPerSilence, () => this.#step());
  }

  #step(): void {
    const calls = [...this.#client.callsInFlight()];
    if (this.#isGreeted && calls.length === 0) return this.#stop();
    this.#scheduleStep();
    if (this.#suspicion.kind === 'silent') {
      const steps = this.#suspicion.steps + 1;
      if (this.#isGreeted && steps === stepsToPing) this.#transport.ping?.();
      const isDue = steps >= this.#patienceFor(calls) && calls.every(isRepeatable);
      this.#suspicion = isDue ? this.#beginSearch() : { kind: 'silent', steps };
    }
    if (this.#suspicion.kind === 'searching') {
      const { untried, trials } = this.#suspicion;
      const endpoint = untried.shift();
      if (endpoint !== undefined) trials.push(...this.#try(endpoint));
    }
  }

  #patienceFor(calls: readonly Call[]): number {
    const client = this.#client;
    client.searchedAt = client.searchedAt.filter((at) => client.clock.now() - at < recentMs);
    const bytes = calls.reduce((sum, { frame }) => sum + frame.length, 0);
    const first = this.#isGreeted ? stepsToSearch + Math.floor(bytes / bytesPerStep) : stepsToGreet;
    return first + stepsToSearch * client.searchedAt.length;
  }

  #beginSearch(): Suspicion {
    const { machine, clock, searchedAt } = this.#client;
    searchedAt.push(clock.now());
    const untried = endpointsAfter(machine).filter((endpoint) => !isDomain(endpoint));
    return { kind: 'searching', untried, trials: [] };
  }

  /** Returns no connection if the endpoint cannot be dialled, for example through a wrong proxy. */
  #try(endpoint: string): Transport[] {
    const ignore = (): void => {};
    const frame = (): void => this.#leaveFor(endpoint);
    const handler = { opened: ignore, alive: ignore, closed: ignore, frame };
    try {
      const url = endpointUrl(endpoint, this.#tls !== undefined);
      return [this.#client.dial(url, handler, this.#tls)];
    } catch {
      return [];
    }
  }

  #leaveFor(endpoint: string): void {
    const { machine, callsInFlight, searchedAt } = this.#client;
    if (![...callsInFlight()].every(isRepeatable)) return this.#endSuspicion();
    machine.skips = endpointsAfter(machine).indexOf(endpoint);
    this.close();
    // Behind a balancer, the members' own addresses may be out of reach at every reconnect.
    if (!this.#isGreeted) searchedAt.pop();
    const reason = this.#isGreeted
      ? 'the member stopped responding to calls and pings'
      : 'the member did not complete the handshake';
    this.#handler.closed(broken(reason));
  }

  #endSuspicion(): void {
    const suspicion = this.#suspicion;
    this.#suspicion = justHeard;
    if (suspicion.kind === 'searching') for (const trial of suspicion.trials) trial.close(true);
  }

  #stop(): void {
    this.#endSuspicion();
    this.#cancelStep?.();
    this.#cancelStep = undefined;
  }
}

/** Any other write would fail with its connection, although a slow member may still answer it. */
function isRepeatable({ idempotent, numbered }: Call): boolean {
  return idempotent || numbered;
}

/** Returns the other endpoints, in the order in which the client would try them. */
export function endpointsAfter({ endpoints, endpoint }: ConnectionMachine): string[] {
  const at = endpoints.indexOf(endpoint ?? '');
  return [...endpoints.slice(at + 1), ...endpoints.slice(0, at)];
}
