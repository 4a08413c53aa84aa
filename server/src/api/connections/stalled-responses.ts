import type { ServerResponse } from 'node:http';

interface ReadProgress {
  unreadBytes: number;
  since: number;
}

/** Tracks open HTTP responses to detect clients that have stopped reading. */
export class StalledResponses {
  readonly #open = new Map<ServerResponse, ReadProgress>();

  add(response: ServerResponse): void {
    const progress = { unreadBytes: 0, since: 0 };
    this.#open.set(response, progress);
    // A response that is written in equal pieces always has the same number of unread bytes.
    response.on('drain', () => {
      progress.unreadBytes = 0;
    });
    response.once('close', () => this.#open.delete(response));
  }

  /**
   * Disconnects the clients whose unread bytes have been the same for `stallMs`. Call at intervals.
   * @param responses the responses to check; by default, all.
   */
  sweep(stallMs: number, responses: Iterable<ServerResponse> = this.#open.keys()): void {
    const now = performance.now();
    for (const response of responses) {
      const progress = this.#open.get(response);
      if (progress === undefined) continue;
      const { writableLength: unreadBytes } = response;
      if (unreadBytes === 0 || unreadBytes !== progress.unreadBytes) {
        progress.unreadBytes = unreadBytes;
        progress.since = now;
      } else if (now - progress.since >= stallMs) response.destroy();
    }
  }
}
