import type { Socket } from 'node:net';
import { frameHeadBytes, frameTypes, preface } from '../../../etcd/http2/frames.ts';

/** Far more than the preface and settings that a client sends before its first request. */
const heldBytesMax = 4_096;

/**
 * Leaves new HTTP/2 connections unanswered, as etcd does until it has caught up. A gRPC client waits
 * for the server's settings before it uses a connection, so it sends its calls to other members
 * meanwhile. Closing the connection would do that too, but a client without other endpoints would
 * fail its calls and back off for up to two minutes.
 *
 * An HTTP client sends its request without waiting, and is served as usual.
 */
export class HeldConnections {
  readonly #serve: (socket: Socket) => void;
  /** The function that releases each connection. */
  readonly #held = new Map<Socket, () => void>();

  constructor(serve: (socket: Socket) => void) {
    this.#serve = serve;
  }

  hold(socket: Socket): void {
    let received: Buffer = Buffer.alloc(0);
    const release = (): void => {
      this.#held.delete(socket);
      socket.off('readable', read);
      if (socket.destroyed) return;
      socket.unshift(received);
      this.#serve(socket);
    };
    // Keep reading, or a client that gives up would go unnoticed.
    const read = (): void => {
      const chunk = socket.read() as Buffer | null;
      if (chunk === null) return;
      received = Buffer.concat([received, chunk]);
      if (received.length > heldBytesMax || hasRequest(received)) release();
    };
    this.#held.set(socket, release);
    socket.on('readable', read);
    // An unhandled 'error' event would crash the process. 'close' follows.
    socket.on('error', () => {});
    socket.once('close', () => this.#held.delete(socket));
    read();
  }

  releaseAll(): void {
    for (const release of this.#held.values()) release();
  }

  destroyAll(): void {
    for (const socket of this.#held.keys()) socket.destroy();
  }
}

function hasRequest(bytes: Buffer): boolean {
  let at = preface.length;
  for (; at + frameHeadBytes <= bytes.length; at += frameHeadBytes + bytes.readUIntBE(at, 3)) {
    if (bytes[at + 3] === frameTypes.headers) return true;
  }
  return false;
}
