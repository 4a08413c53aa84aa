/** Peer connections of a cluster that is moving to TLS, in which only some members have it. */
import net from 'node:net';
import type { PeerLink, PeerLinkHandler } from '../io-interfaces.ts';
import { looksLikeTls } from './tls/handshake-failure.ts';

/** A frame of 790 bytes starts like a TLS record, but its third byte is 0. */
const sniffedBytes = 3;

export interface MixedServerOptions {
  readonly silenceMsMax: number;
  tls(socket: net.Socket): void;
  plaintext(socket: net.Socket): void;
}

/** Returns a server that tells TLS from plaintext connections by their first bytes. */
export function createMixedServer(options: MixedServerOptions): net.Server {
  return net.createServer({ noDelay: true }, (socket) => {
    const close = (): void => void socket.destroy();
    const timeout = setTimeout(close, options.silenceMsMax);
    socket.on('error', close).once('close', () => clearTimeout(timeout));
    socket.on('readable', function sniff(): void {
      const first: Buffer | null = socket.read(sniffedBytes);
      if (first === null) return;
      if (first.length < sniffedBytes) return close();
      clearTimeout(timeout);
      socket.off('readable', sniff).unshift(first);
      if (looksLikeTls(first) && first[2] !== 0) options.tls(socket);
      else options.plaintext(socket);
    });
  });
}

export interface MixedDialer {
  tls(handler: PeerLinkHandler): { readonly link: PeerLink; readonly socket: net.Socket };
  plaintext(handler: PeerLinkHandler): PeerLink;
}

/**
 * Dials with TLS, and again in plaintext if the other member breaks off the handshake. Both happen
 * within one dial, because the probes against split brain dial only once.
 */
export class TlsFirstLink implements PeerLink {
  readonly address: string;
  #link: PeerLink;
  #isClosed = false;

  constructor(dialer: MixedDialer, handler: PeerLinkHandler) {
    let phase: 'connecting' | 'handshake' | 'rejected' | 'secure' = 'connecting';
    const { link, socket } = dialer.tls({
      opened: () => {
        phase = 'secure';
        handler.opened();
      },
      frame: (frame) => handler.frame(frame),
      partialFrame: () => handler.partialFrame?.(),
      drained: () => handler.drained(),
      closed: (reason) => {
        if (this.#isClosed) return;
        if (phase === 'rejected') this.#link = dialer.plaintext(handler);
        else handler.closed(reason);
      },
    });
    const rejected = (): void => {
      if (phase === 'handshake') phase = 'rejected';
    };
    socket.on('error', rejected).once('end', rejected);
    socket.once('connect', () => {
      phase = 'handshake';
    });
    this.address = link.address;
    this.#link = link;
  }

  get remoteIp(): string | undefined {
    return this.#link.remoteIp;
  }

  send(frame: Uint8Array): void {
    this.#link.send(frame);
  }

  queuedBytes(): number {
    return this.#link.queuedBytes();
  }

  setPaused(isPaused: boolean): void {
    this.#link.setPaused?.(isPaused);
  }

  close(): void {
    this.#isClosed = true;
    this.#link.close();
  }
}
