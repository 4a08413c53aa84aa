/** Proxies before real servers, which hold back, delay and cut the connections between them. */
import type { Socket } from 'node:net';
import { DecodeError } from '../../../server/src/core/base/codec.ts';
import { decodeFrame } from '../../../server/src/member/peers/frame.ts';
import { TcpProxy } from './tcp-proxy.ts';

export interface LinkFault {
  /**
   * The name of a server, or a kind of {@link Callers}. If absent, the fault applies to all of
   * them.
   */
  readonly from?: string;
  readonly to?: string;
  /** Holds back all bytes until the fault is removed. */
  readonly isHeld?: boolean;
  readonly delayMs?: number;
}

export interface LinkState {
  readonly isHeld: boolean;
  readonly delayMs: number;
}

/**
 * Who connects to a port. Only `members` of Lockstep tell their names; `others` are gateways and
 * members of etcd.
 */
export type Callers = 'clients' | 'members' | 'others';

interface Port {
  readonly server: string;
  readonly callers: Callers;
  readonly proxy: TcpProxy;
}

export class Network {
  /** By the address at which the server listens. */
  readonly #ports = new Map<string, Port>();
  readonly #faults = new Set<LinkFault>();
  readonly #pipes = new Set<Pipe>();
  /** The caller and the server of each connection. */
  readonly #ends = new Map<Socket, readonly string[]>();

  /** Starts a proxy before a port of a server. Returns the address of the proxy. */
  async add(server: string, address: string, callers: Callers): Promise<string> {
    const proxy = await TcpProxy.start(address, (near, far) => {
      if (callers !== 'members') this.#join(near, far, callers, server);
      else readCaller(near, (caller, read) => this.#join(near, far, caller, server).take(read));
    });
    this.#ports.set(address, { server, callers, proxy });
    return proxy.address;
  }

  proxyOf(address: string): string | undefined {
    return this.#ports.get(address)?.proxy.address;
  }

  state(from: string, to: string): LinkState {
    let isHeld = false;
    let delayMs = 0;
    for (const fault of this.#faults) {
      if ((fault.from ?? from) !== from || (fault.to ?? to) !== to) continue;
      isHeld ||= fault.isHeld === true;
      delayMs += fault.delayMs ?? 0;
    }
    return { isHeld, delayMs };
  }

  /** Returns a function that removes the faults. */
  addFaults(...faults: readonly LinkFault[]): () => void {
    for (const fault of faults) this.#faults.add(fault);
    return () => {
      for (const fault of faults) this.#faults.delete(fault);
      for (const pipe of this.#pipes) pipe.pump();
    };
  }

  /** Closes the connections of some callers to a server. */
  cut(server: string, callers: Callers): void {
    for (const port of this.#ports.values()) {
      if (port.server === server && port.callers === callers) port.proxy.cut();
    }
  }

  /** Resets the connections between two servers, in both directions. Returns their number. */
  reset(one: string, other: string): number {
    const between = [...this.#ends].filter(
      ([, ends]) => ends.includes(one) && ends.includes(other),
    );
    for (const [socket] of between) socket.resetAndDestroy();
    return between.length;
  }

  close(): void {
    for (const { proxy } of this.#ports.values()) proxy.close();
  }

  /** Returns the pipe from the caller to the server. */
  #join(near: Socket, far: Socket, caller: string, server: string): Pipe {
    const forth = new Pipe(near, far, () => this.state(caller, server));
    const back = new Pipe(far, near, () => this.state(server, caller));
    this.#pipes.add(forth).add(back);
    this.#ends.set(near, [caller, server]);
    near.once('close', () => {
      this.#ends.delete(near);
      this.#pipes.delete(forth);
      this.#pipes.delete(back);
    });
    return forth;
  }
}

/** Each frame between members has a prefix with its length and checksum. */
const prefixBytes = 8;

/**
 * Reads the first frame of a member, which has its name. Calls `found` with the bytes that were
 * read.
 */
function readCaller(socket: Socket, found: (caller: string, read: Uint8Array) => void): void {
  let read: Uint8Array = new Uint8Array();
  const listen = (bytes: Uint8Array): void => {
    read = Buffer.concat([read, bytes]);
    const caller = callerOf(read);
    if (caller === undefined) return;
    socket.off('data', listen);
    socket.pause();
    found(caller, read);
  };
  socket.on('data', listen);
  socket.resume();
}

/**
 * Returns the name in the first frame: undefined until the frame is complete, empty if it has no
 * name.
 */
function callerOf(bytes: Uint8Array): string | undefined {
  if (bytes.length < prefixBytes) return undefined;
  const length = new DataView(bytes.buffer, bytes.byteOffset).getUint32(0, true);
  if (bytes.length < prefixBytes + length) return undefined;
  try {
    const frame = decodeFrame(bytes.slice(prefixBytes, prefixBytes + length));
    return frame.type === 'hello' ? frame.self.name : '';
  } catch (error) {
    if (error instanceof DecodeError) return '';
    throw error;
  }
}

/** A pipe stops reading while it buffers more bytes than this. */
const waitingBytesMax = 1024 * 1024;

/** One direction of a connection. Forwards bytes in order and applies the faults of the link. */
class Pipe {
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #state: () => LinkState;
  readonly #waiting: { readonly dueAt: number; readonly bytes: Uint8Array }[] = [];
  #waitingBytes = 0;
  #isClogged = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(from: Socket, to: Socket, state: () => LinkState) {
    this.#from = from;
    this.#to = to;
    this.#state = state;
    from.on('data', (bytes: Uint8Array) => this.take(bytes));
    to.on('drain', () => {
      this.#isClogged = false;
      this.pump();
    });
    to.once('close', () => clearTimeout(this.#timer));
    from.resume();
  }

  take(bytes: Uint8Array): void {
    const dueAt = performance.now() + this.#state().delayMs;
    this.#waiting.push({ dueAt, bytes });
    this.#waitingBytes += bytes.length;
    if (this.#waitingBytes > waitingBytesMax) this.#from.pause();
    this.pump();
  }

  pump(): void {
    clearTimeout(this.#timer);
    if (this.#to.destroyed) return;
    while (!this.#isClogged && !this.#state().isHeld) {
      const next = this.#waiting[0];
      if (next === undefined) break;
      const waitMs = next.dueAt - performance.now();
      if (waitMs > 0) {
        this.#timer = setTimeout(() => this.pump(), Math.ceil(waitMs));
        break;
      }
      this.#waiting.shift();
      this.#waitingBytes -= next.bytes.length;
      this.#isClogged = !this.#to.write(next.bytes);
    }
    if (this.#waitingBytes <= waitingBytesMax) this.#from.resume();
  }
}
