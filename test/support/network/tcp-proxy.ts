import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

/**
 * Connects the two sockets of a forwarded connection. Both are paused when the function is called.
 */
export type Join = (near: Socket, far: Socket) => void;

/** A TCP proxy that can stop forwarding without closing connections. */
export class TcpProxy {
  readonly #server: Server;
  readonly #target: string;
  readonly #join: Join;
  readonly #sockets = new Set<Socket>();
  #isSilent = false;
  /** The number of bytes that it has forwarded, in both directions. */
  bytes = 0;

  private constructor(server: Server, target: string, join: Join | undefined) {
    this.#server = server;
    this.#target = target;
    this.#join = join ?? ((near, far) => this.#pass(near, far));
    server.on('connection', (socket) => this.#connect(socket));
  }

  /**
   * Listens on a free port and forwards connections to `target` (host:port). A custom `join`
   * replaces the forwarding; {@link silence} then has no effect, and no bytes are counted.
   */
  static async start(target: string, join?: Join): Promise<TcpProxy> {
    const server = createServer({ pauseOnConnect: true });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return new TcpProxy(server, target, join);
  }

  get address(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Stops forwarding; connections stay open. */
  silence(): void {
    this.#isSilent = true;
    for (const socket of this.#sockets) socket.pause();
  }

  /** Forwards the delayed data and resumes, as after a network partition. */
  restore(): void {
    this.#isSilent = false;
    for (const socket of this.#sockets) socket.resume();
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.#server.close();
    this.cut();
  }

  #connect(near: Socket): void {
    const [host = '', port = ''] = this.#target.split(':');
    const far = connect({ host, port: Number(port), noDelay: true });
    near.setNoDelay(true);
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      this.#sockets.add(from);
      from.on('error', () => {});
      from.on('close', () => {
        this.#sockets.delete(from);
        to.destroy();
      });
    }
    this.#join(near, far);
  }

  #pass(near: Socket, far: Socket): void {
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      from.on('data', (bytes) => {
        this.bytes += bytes.length;
        if (to.write(bytes)) return;
        from.pause();
        to.once('drain', () => {
          if (!this.#isSilent) from.resume();
        });
      });
      if (this.#isSilent) from.pause();
      else from.resume();
    }
  }
}
