import type { ClientRequest } from 'node:http';
import { type HeartbeatParams, limits, subprotocol } from '@lockstep/client/protocol';
import { WebSocket } from 'ws';
import { type EtcdTls, secureOptions } from '../../etcd/client/dialing.ts';
import type { Cancel, Clock } from '../../ports.ts';

const tickMs = 1_000;
const silentTicksMax = limits.silenceMsMax / tickMs;

export interface LinkOptions {
  /** http://host:port or https://host:port */
  readonly url: string;
  readonly tls: EtcdTls | undefined;
  readonly clock: Clock;
  readonly heartbeat: (heartbeat: HeartbeatParams) => void;
  /** Called once, unless the gateway closed the link. */
  readonly closed: (reason: string) => void;
}

/**
 * A WebSocket to a member, only for its heartbeats. They show that the member is alive, so that calls to it need no time
 * limit.
 */
export class MemberLink {
  readonly url: string;
  readonly #options: LinkOptions;
  readonly #socket: WebSocket;
  readonly #stopTicks: Cancel;
  readonly #calls = new Set<ClientRequest>();
  #silentTicks = 0;
  #isRetired = false;
  #isClosed = false;

  constructor(options: LinkOptions) {
    const { url, tls, clock } = options;
    this.url = url;
    this.#options = options;
    this.#socket = new WebSocket(`${url.replace(/^http/, 'ws')}/v1/ws`, subprotocol, {
      perMessageDeflate: false,
      maxPayload: limits.chunkBytesMax,
      ...(url.startsWith('https:') ? secureOptions(tls) : {}),
    });
    let problem: string | undefined;
    this.#socket.on('message', (data) => this.#receive(String(data)));
    this.#socket.on('ping', () => {
      this.#silentTicks = 0;
    });
    // The event 'close' always follows.
    this.#socket.on('error', (error) => {
      problem = error.message || String((error as NodeJS.ErrnoException).code);
    });
    this.#socket.on('close', () => this.#end(problem ?? 'the member closed the connection'));
    this.#stopTicks = clock.every(tickMs, () => this.#tick());
  }

  /** Aborts the call if the member becomes silent. */
  watch(call: ClientRequest): void {
    this.#calls.add(call);
    call.once('close', () => {
      this.#calls.delete(call);
      if (this.#isRetired && this.#calls.size === 0) this.close();
    });
  }

  /** Closes the link after its last call. */
  retire(): void {
    this.#isRetired = true;
    if (this.#calls.size === 0) this.close();
  }

  close(): void {
    this.#isClosed = true;
    this.#stopTicks();
    this.#socket.terminate();
  }

  #receive(text: string): void {
    this.#silentTicks = 0;
    const heartbeat = heartbeatOf(text);
    if (heartbeat !== undefined && !this.#isClosed) this.#options.heartbeat(heartbeat);
  }

  #tick(): void {
    if (++this.#silentTicks < silentTicksMax) return;
    for (const call of this.#calls) call.destroy(new Error('the member is not responding'));
    this.#end('the member is not responding');
  }

  #end(reason: string): void {
    if (this.#isClosed) return;
    this.close();
    this.#options.closed(reason);
  }
}

function heartbeatOf(text: string): HeartbeatParams | undefined {
  try {
    const { method, params } = JSON.parse(text);
    return method === 'heartbeat' && typeof params?.clusterId === 'string' ? params : undefined;
  } catch {
    return undefined;
  }
}
