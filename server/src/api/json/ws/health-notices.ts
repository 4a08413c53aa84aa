import { formatNotification } from '@lockstep/client/protocol';
import type { JsonApi } from '../json-api.ts';

interface Receiver {
  /** True while a request has no response. */
  readonly isBusy: boolean;
  heartbeat(frame: string): void;
}

/** Sends an early heartbeat when the member becomes unhealthy, so that pending calls can move before they time out. */
export class HealthNotices {
  readonly #api: JsonApi;
  #announced: string | undefined;

  constructor(api: JsonApi) {
    this.#api = api;
  }

  /** Call it several times per heartbeat interval. */
  sweep(connections: Iterable<Receiver>): void {
    const busy = [...connections].filter(({ isBusy }) => isBusy);
    const heartbeat = busy.length === 0 ? undefined : this.#api.heartbeat();
    if (heartbeat?.unhealthy === this.#announced) return;
    this.#announced = heartbeat?.unhealthy;
    if (heartbeat?.unhealthy === undefined) return;
    const frame = formatNotification('heartbeat', heartbeat);
    for (const connection of busy) connection.heartbeat(frame);
  }
}
