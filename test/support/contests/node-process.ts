import type { Client, Clock, Dial, Transport, TransportHandler } from '@lockstep/client';
import type { TestCluster } from '@lockstep/server/testing';
import { clientOf, present, type Version } from '../versions.ts';

/** Something that happens to a process: a timer that is due, or a message that has arrived. */
interface Arrival {
  readonly kind: 'timer' | 'message';
  readonly run: () => void;
}

export interface NodeProcessOptions {
  readonly version?: Version;
  /** How far its wall clock is ahead of that of the cluster. */
  readonly aheadMs?: number;
}

/**
 * How a process is suspended: synchronous work stops only its event loop, SIGSTOP also its thread,
 * and a closed laptop also its monotonic clock.
 */
export type Suspension = 'loop' | 'process' | 'computer';

/** A connection that is silent for this long is closed by the member. */
const silenceMsMax = 30_000;

/**
 * A process of a Node service with a client, an own clock and own connections. While it is
 * suspended, its timers and messages stand still. Then they arrive one after the other, each as a
 * turn of the event loop.
 */
export class NodeProcess implements Clock {
  readonly version: Version;
  readonly client: Client;
  readonly aheadMs: number;
  readonly #clock: Clock;
  readonly #connections = new Map<Transport, TransportHandler>();
  #state: 'running' | 'suspended' | 'killed' = 'running';
  #late: Arrival[] = [];
  #thread: NodeProcess | undefined;
  /** The number of its requests for keys, watches and the keys of leases. */
  calls = 0;
  /** By the wall clock of the cluster. */
  killedAt: number | undefined;
  /** The time for which the monotonic clock has stood still. */
  #sleptMs = 0;
  #suspended: { readonly at: number; readonly what: Suspension } | undefined;

  constructor(cluster: TestCluster, options: NodeProcessOptions = {}) {
    const { version = present, aheadMs = 0 } = options;
    const { clock, dial } = cluster.clientOptions();
    this.version = version;
    this.aheadMs = aheadMs;
    this.#clock = clock;
    this.client = clientOf(cluster, version, {
      clock: this,
      dial: (...call) => this.#dial(dial, call),
    });
    version.simulateThread(this.client, () => {
      this.#thread ??= this.#newThread(cluster);
      return this.#thread.client;
    });
  }

  #newThread(cluster: TestCluster): NodeProcess {
    const thread = new NodeProcess(cluster, { version: this.version, aheadMs: this.aheadMs });
    thread.#sleptMs = this.#sleptMs;
    return thread;
  }

  get isRunning(): boolean {
    return this.#state === 'running';
  }

  get isKilled(): boolean {
    return this.#state === 'killed';
  }

  now(): number {
    const { at, what } = this.#suspended ?? {};
    const now = what === 'computer' && at !== undefined ? at : this.#clock.now();
    return now - this.#sleptMs;
  }

  wall(): number {
    return this.#clock.wall() + this.aheadMs;
  }

  random(): number {
    return this.#clock.random();
  }

  after(ms: number, run: () => void): () => void {
    const dueMs = this.now() + Math.max(0, ms);
    let isCanceled = false;
    const end = (): void => {
      if (isCanceled) return;
      const leftMs = dueMs - this.now();
      if (leftMs < 0.01) run();
      else this.#clock.after(leftMs, due);
    };
    const due = (): void => this.#arrive({ kind: 'timer', run: end });
    this.#clock.after(ms, due);
    return () => {
      isCanceled = true;
    };
  }

  pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve));
  }

  suspend(what: Suspension): void {
    if (what !== 'loop') this.#thread?.suspend(what);
    if (!this.isRunning) return;
    this.#state = 'suspended';
    this.#suspended = { at: this.#clock.now(), what };
  }

  /**
   * Lets everything arrive that has been due in the meantime, first the timers or first the
   * messages.
   */
  resume(): void {
    this.#thread?.resume();
    if (this.#state !== 'suspended' || this.#suspended === undefined) return;
    const { at, what } = this.#suspended;
    const ms = this.#clock.now() - at;
    if (ms >= silenceMsMax) this.#breakConnections();
    if (what === 'computer') this.#sleptMs += ms;
    this.#suspended = undefined;
    this.#state = 'running';
    const [first, second] = this.random() < 0.5 ? ['timer', 'message'] : ['message', 'timer'];
    const of = (wanted: string | undefined) => this.#late.filter(({ kind }) => kind === wanted);
    this.#late = [...of(first), ...of(second)];
    this.#next();
  }

  /** Ends the process immediately, like SIGKILL, and closes its connections. */
  kill(): void {
    this.#thread?.kill();
    this.#state = 'killed';
    this.killedAt ??= this.#clock.wall();
    this.#late = [];
    for (const transport of this.#connections.keys()) transport.close();
  }

  #arrive(arrival: Arrival): void {
    if (this.isKilled) return;
    if (this.isRunning && this.#late.length === 0) arrival.run();
    else this.#late.push(arrival);
  }

  /** Runs the first late arrival, and the next one when all promises have settled. */
  #next(): void {
    this.#clock.after(0, () => {
      const [first] = this.#late;
      if (!this.isRunning || first === undefined) return;
      first.run();
      this.#late.shift();
      if (this.#late.length > 0) this.#next();
    });
  }

  #breakConnections(): void {
    for (const [transport, handler] of this.#connections) {
      transport.close();
      handler.closed({ reason: 'connection reset', inOrder: false });
    }
  }

  #dial(dial: Dial, [url, handler, tls]: Parameters<Dial>): Transport {
    let isClosed = false;
    const toClient = (run: () => void): void =>
      this.#arrive({
        kind: 'message',
        run: () => {
          if (!isClosed) run();
        },
      });
    const own: TransportHandler = {
      opened: () => toClient(() => handler.opened()),
      frame: (text) => toClient(() => handler.frame(text)),
      alive: () => toClient(() => handler.alive()),
      closed: (end) =>
        toClient(() => {
          isClosed = true;
          this.#connections.delete(transport);
          handler.closed(end);
        }),
    };
    const transport = dial(url, own, tls);
    this.#connections.set(transport, own);
    return {
      send: (frames) => {
        if (this.isKilled) return;
        this.calls +=
          frames.join().match(/"method":"(kv\.|watch\.|lease\.timeToLive)/g)?.length ?? 0;
        transport.send(frames);
      },
      ping: () => transport.ping?.(),
      close: () => {
        isClosed = true;
        this.#connections.delete(transport);
        transport.close();
      },
    };
  }
}
