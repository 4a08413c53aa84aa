import { formatNotification } from '@lockstep/client/internal/protocol';
import type { JsonApi } from '../json-api.ts';

interface Receiver {
  /** Whether the connection has a call in progress. */
  readonly isBusy: boolean;
  heartbeat(frame: string): void;
}

/**
 * Sends an early heartbeat when the member becomes unhealthy, so that clients with pending calls
 * can fail over before they time out.
 */
export class UnhealthyNotifier {
  readonly #api: JsonApi;
  #announcedReason: string | undefined;

  constructor(api: JsonApi) {
    this.#api = api;
  }

  /**
   * Notifies busy connections if the member is newly unhealthy. Call this several times per
   * heartbeat interval.
   */
  sweep(connections: Iterable<Receiver>): void {
    const heartbeat = this.#api.heartbeat();
    const { unhealthy } = heartbeat;
    const busy = unhealthy === undefined ? [] : [...connections].filter(({ isBusy }) => isBusy);
    const wasAnnounced = unhealthy === this.#announcedReason;
    this.#announcedReason = busy.length === 0 ? undefined : unhealthy;
    if (wasAnnounced || busy.length === 0) return;
    const frame = formatNotification('heartbeat', heartbeat);
    for (const connection of busy) connection.heartbeat(frame);
  }
}
