/** Many WebSocket connections, each with one watch. */
import { once } from 'node:events';
import { WebSocket } from 'ws';
import type { Endpoint } from '../model.ts';
import type { Target } from './targets.ts';

const concurrentConnects = 100;
/** The start of a message shows what it is. Parsing all of it would measure this process. */
const headBytes = 256;

export class Watchers {
  readonly #sockets: WebSocket[] = [];
  #missing = 0;
  #waiter: { resolve(): void; reject(error: Error): void } | undefined;

  async connect({ host, port }: Endpoint, { watch }: Target, count: number): Promise<void> {
    const options = { perMessageDeflate: false, skipUTF8Validation: true };
    const connectNext = async (): Promise<void> => {
      while (this.#sockets.length < count) {
        const socket = new WebSocket(`ws://${host}:${port}${watch.path}`, options);
        this.#sockets.push(socket);
        await once(socket, 'open');
        socket.send(JSON.stringify(watch.request));
        await this.#listen(socket);
      }
    };
    await Promise.all(Array.from({ length: concurrentConnects }, connectNext));
  }

  /** Resolves when every watcher has received this many more revisions. */
  received(revisions: number): Promise<void> {
    this.#missing = revisions * this.#sockets.length;
    return new Promise((resolve, reject) => {
      this.#waiter = { resolve, reject };
    });
  }

  close(): void {
    for (const socket of this.#sockets) socket.terminate();
  }

  /** Resolves when the watch has been created. */
  #listen(socket: WebSocket): Promise<void> {
    socket.on('close', () => this.#waiter?.reject(new Error('a watcher was disconnected')));
    return new Promise((created, failed) => {
      socket.on('error', failed).on('message', (data: Buffer) => {
        const head = data.toString('latin1', 0, headBytes);
        if (head.includes('"events"')) {
          if (--this.#missing === 0) this.#waiter?.resolve();
        } else if (head.includes('"result"')) created();
      });
    });
  }
}
