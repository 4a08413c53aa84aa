import { formatNotification } from '@lockstep/client/protocol';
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
    const busy = [...connections].filter(({ isBusy }) => isBusy);
    const heartbeat = busy.length === 0 ? undefined : this.#api.heartbeat();
    if (heartbeat?.unhealthy === this.#announcedReason) return;
    this.#announcedReason = heartbeat?.unhealthy;
    if (heartbeat?.unhealthy === undefined) return;
    const frame = formatNotification('heartbeat', heartbeat);
    for (const connection of busy) connection.heartbeat(frame);
  }
}
