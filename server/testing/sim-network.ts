import type { Random } from '../src/core/base/random.ts';
import type { PeerLink, PeerLinkHandler, PeerNetwork } from '../src/io-interfaces.ts';
import type { SimClock, SimTime } from './sim-time.ts';

export interface NetworkFaults {
  /**
   * Drops one in this number of frames; 0 drops none. TCP would break the link instead, which is
   * easier to handle.
   */
  lossOneIn: number;
  /** Breaks the link at one in this number of frames; 0 never breaks links. */
  breakOneIn: number;
  /** Delivers one in this number of frames twice; 0 duplicates none. */
  duplicateOneIn: number;
  delayMsMin: number;
  delayMsMax: number;
  /** Allows frames to overtake each other. */
  reorder: boolean;
}

export const reliableNetwork: NetworkFaults = {
  lossOneIn: 0,
  breakOneIn: 0,
  duplicateOneIn: 0,
  delayMsMin: 1,
  delayMsMax: 1,
  reorder: false,
};

/** A throttled link delivers a large frame in parts of this size. */
const segmentBytes = 32 * 1024;

interface Host {
  readonly clock: SimClock;
  readonly accept: (link: PeerLink) => PeerLinkHandler;
}

interface Connection {
  readonly ends: [ConnectionEnd, ConnectionEnd];
  open: boolean;
}

interface ConnectionEnd {
  readonly address: string;
  readonly clock: SimClock;
  handler: PeerLinkHandler | undefined;
  closedLocally: boolean;
  lastArrival: number;
  /** The bytes that a throttled link has yet to deliver to this end. */
  awaitedBytes: number;
}

/**
 * Links between simulated members, with delays, losses, reordering, duplicates, broken links and
 * one-way partitions.
 */
export class SimNetwork {
  readonly #time: SimTime;
  readonly #random: Random;
  readonly #hosts = new Map<string, Host>();
  readonly #connections = new Set<Connection>();
  /** Blocked directions, as "from>to". */
  readonly #cut = new Set<string>();
  /** Blocked connections, as "caller>callee". */
  readonly #firewalled = new Set<string>();
  /** Delayed frames by direction, as "from>to". */
  readonly #clogged = new Map<string, (() => void)[]>();
  /** Bytes per millisecond, by receiving address. */
  readonly #rates = new Map<string, number>();
  #faults: NetworkFaults = { ...reliableNetwork };
  /** The last time at which faults changed. */
  calmSince = 0;
  delivered = 0;
  lost = 0;

  constructor(time: SimTime, random: Random) {
    this.#time = time;
    this.#random = random;
  }

  get faults(): NetworkFaults {
    return this.#faults;
  }

  set faults(faults: NetworkFaults) {
    this.#faults = faults;
    this.calmSince = this.#time.now;
  }

  host(address: string, clock: SimClock): PeerNetwork {
    return {
      accept: (accept) => {
        this.#hosts.set(address, { clock, accept });
      },
      dial: (target, handler) => this.#dial({ address, clock }, target, handler),
    };
  }

  /** Breaks all connections of the process at `address` and refuses new ones. */
  unplug(address: string): void {
    this.#hosts.delete(address);
    this.reset(address);
  }

  /** Breaks the connections of a process, as a proxy or a firewall may. New ones work. */
  reset(address: string): void {
    for (const connection of [...this.#connections]) {
      if (connection.ends.some((end) => end.address === address)) this.#break(connection);
    }
  }

  /** Drops all frames from `from` to `to`, including frames in transit. */
  cut(from: string, to: string): void {
    this.calmSince = this.#time.now;
    this.#cut.add(`${from}>${to}`);
  }

  /**
   * Drops all frames on connections that `caller` opens to `callee`. Connections opened the other
   * way still work.
   */
  firewall(caller: string, callee: string): void {
    this.calmSince = this.#time.now;
    this.#firewalled.add(`${caller}>${callee}`);
  }

  /** Limits the rate at which each connection delivers data to this address. */
  throttle(address: string, bytesPerSecond: number): void {
    this.#rates.set(address, bytesPerSecond / 1_000);
  }

  #isFirewalled({ ends: [caller, callee] }: Connection): boolean {
    return this.#firewalled.size > 0 && this.#firewalled.has(`${caller.address}>${callee.address}`);
  }

  heal(): void {
    this.calmSince = this.#time.now;
    this.#firewalled.clear();
    this.#cut.clear();
    this.#rates.clear();
    for (const link of [...this.#clogged.keys()]) this.#unclog(link);
  }

  /** Delays all frames from `from` to `to` until {@link unclog}. */
  clog(from: string, to: string): void {
    const link = `${from}>${to}`;
    this.calmSince = this.#time.now;
    if (!this.#clogged.has(link)) this.#clogged.set(link, []);
  }

  unclog(from: string, to: string): void {
    this.#unclog(`${from}>${to}`);
  }

  #unclog(link: string): void {
    this.calmSince = this.#time.now;
    const waiting = this.#clogged.get(link) ?? [];
    this.#clogged.delete(link);
    for (const deliver of waiting) this.#time.afterInside(this.faults.delayMsMin, deliver);
  }

  #passes(from: string, to: string): boolean {
    return !this.#cut.has(`${from}>${to}`);
  }

  #delay(): number {
    const { delayMsMin, delayMsMax } = this.faults;
    return delayMsMin + this.#random.below(delayMsMax - delayMsMin + 1);
  }

  #dial(
    from: { address: string; clock: SimClock },
    target: string,
    handler: PeerLinkHandler,
  ): PeerLink {
    const caller: ConnectionEnd = {
      address: from.address,
      clock: from.clock,
      handler,
      closedLocally: false,
      lastArrival: 0,
      awaitedBytes: 0,
    };
    const delay = this.#delay();
    let connection: Connection | undefined;
    this.#time.afterInside(delay, () => {
      if (caller.closedLocally) return;
      const host = this.#hosts.get(target);
      const reachable = this.#passes(from.address, target) && this.#passes(target, from.address);
      if (host === undefined || !reachable) {
        return caller.clock.run(() => {
          if (!caller.closedLocally) handler.closed('connection refused');
        });
      }
      const callee: ConnectionEnd = {
        address: target,
        clock: host.clock,
        handler: undefined,
        closedLocally: false,
        lastArrival: 0,
        awaitedBytes: 0,
      };
      const made: Connection = { ends: [caller, callee], open: true };
      connection = made;
      this.#connections.add(made);
      host.clock.run(() => {
        callee.handler = host.accept(this.#link(made, 1));
      });
      caller.clock.run(() => {
        if (!caller.closedLocally) handler.opened();
      });
    });
    return {
      address: target,
      send: (frame) => {
        if (connection !== undefined) this.#transmit(connection, 0, frame);
      },
      queuedBytes: () => connection?.ends[1].awaitedBytes ?? 0,
      close: () => {
        caller.closedLocally = true;
        if (connection !== undefined) this.#close(connection, 0);
      },
    };
  }

  #link(connection: Connection, side: 0 | 1): PeerLink {
    return {
      address: connection.ends[side === 0 ? 1 : 0].address,
      send: (frame) => this.#transmit(connection, side, frame),
      queuedBytes: () => 0,
      close: () => {
        connection.ends[side].closedLocally = true;
        this.#close(connection, side);
      },
    };
  }

  #transmit(connection: Connection, side: 0 | 1, frame: Uint8Array): void {
    if (!connection.open || this.#isFirewalled(connection)) return;
    const { faults } = this;
    const random = this.#random;
    const from = connection.ends[side];
    const to = connection.ends[side === 0 ? 1 : 0];
    if (faults.breakOneIn > 0 && random.oneIn(faults.breakOneIn)) return this.#break(connection);
    if (faults.lossOneIn > 0 && random.oneIn(faults.lossOneIn)) {
      this.lost++;
      return;
    }
    const copies = faults.duplicateOneIn > 0 && random.oneIn(faults.duplicateOneIn) ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      let at = this.#time.now + this.#delay();
      if (!faults.reorder) at = Math.max(at, to.lastArrival);
      at += this.#throttled(connection, side, at, frame.length);
      to.lastArrival = Math.max(at, to.lastArrival);
      const deliver = (): void => {
        if (!connection.open || !this.#passes(from.address, to.address)) {
          this.lost++;
          return;
        }
        const waiting = this.#clogged.get(`${from.address}>${to.address}`);
        if (waiting !== undefined) {
          waiting.push(deliver);
          return;
        }
        this.delivered++;
        to.clock.run(() => {
          // Copy the frame, because real members do not share memory.
          if (connection.open && !to.closedLocally) to.handler?.frame(frame.slice());
        });
      };
      this.#time.afterInside(at - this.#time.now, deliver);
    }
  }

  /** Returns how much longer a frame takes on a throttled link, and queues it until then. */
  #throttled(connection: Connection, side: 0 | 1, at: number, bytes: number): number {
    const [from, to] = [connection.ends[side], connection.ends[side === 0 ? 1 : 0]];
    const rate = this.#rates.get(to.address);
    if (rate === undefined) return 0;
    to.awaitedBytes += bytes;
    for (let arrived = segmentBytes; arrived < bytes; arrived += segmentBytes) {
      this.#time.afterInside(at + arrived / rate - this.#time.now, () => {
        if (connection.open && this.#passes(from.address, to.address))
          to.clock.run(() => to.handler?.partialFrame?.());
      });
    }
    this.#time.afterInside(at + bytes / rate - this.#time.now, () => {
      to.awaitedBytes -= bytes;
      if (connection.open) from.clock.run(() => from.handler?.drained());
    });
    return bytes / rate;
  }

  /** Closes a connection on one side. The other side is notified after the delay. */
  #close(connection: Connection, side: 0 | 1): void {
    if (!connection.open) return;
    connection.open = false;
    this.#connections.delete(connection);
    const other = connection.ends[side === 0 ? 1 : 0];
    this.#time.afterInside(this.#delay(), () =>
      this.#notifyClosed(other, 'closed by the other member'),
    );
  }

  #break(connection: Connection): void {
    if (!connection.open) return;
    connection.open = false;
    this.#connections.delete(connection);
    for (const end of connection.ends) {
      this.#time.afterInside(this.#delay(), () => this.#notifyClosed(end, 'connection reset'));
    }
  }

  #notifyClosed(end: ConnectionEnd, reason: string): void {
    end.clock.run(() => {
      if (!end.closedLocally) end.handler?.closed(reason);
    });
  }
}
