import type { ClientRequest } from 'node:http';
import {
  formatRequest,
  type HeartbeatParams,
  limits,
  type StatusResult,
  subprotocol,
} from '@lockstep/client/internal/protocol';
import { WebSocket } from 'ws';
import { type EtcdTls, secureOptions } from '../../etcd/client/dialing.ts';
import type { Cancel, Clock } from '../../io-interfaces.ts';
import { blocksProgress } from '../../unhealthy-reasons.ts';

const tickMs = 500;
const unansweredTicksMax = 3;
const silentTicksMax = limits.silenceMsMax / tickMs;

export interface LinkOptions {
  /** http://host:port or https://host:port */
  readonly url: string;
  readonly tls: EtcdTls | undefined;
  readonly clock: Clock;
  readonly heartbeat: (heartbeat: HeartbeatParams) => void;
  /** Called while calls are waiting for a member that is silent, leaderless or unhealthy. */
  readonly suspected: () => void;
  /** Called once, unless the gateway closed the link. */
  readonly closed: (reason: string) => void;
}

/**
 * A WebSocket to a member, only to monitor it, so that calls to it need no timeout. Heartbeats are
 * too rare for a waiting lease renewal, so the link also polls the member's status while calls are
 * in flight.
 */
export class MemberLink {
  readonly url: string;
  readonly #options: LinkOptions;
  readonly #socket: WebSocket;
  readonly #stopTicks: Cancel;
  readonly #calls = new Set<ClientRequest>();
  #silentTicks = 0;
  #unansweredTicks = 0;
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
    // Only record the reason, since 'close' always follows.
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
    this.#unansweredTicks = 0;
    if (this.#isClosed) return;
    const { heartbeat, status } = parseFrame(text);
    if (heartbeat !== undefined) this.#options.heartbeat(heartbeat);
    if (status?.leaderId === null || status?.unhealthy !== undefined)
      this.#suspect(blocksProgress(status.unhealthy));
  }

  /**
   * Requests a failover or, if another member has already taken over, aborts any stuck calls.
   * @param isStuck true if the calls in flight will never finish.
   */
  #suspect(isStuck: boolean): void {
    if (!this.#isRetired) this.#options.suspected();
    else if (isStuck) this.#giveUp();
  }

  #tick(): void {
    if (++this.#silentTicks >= silentTicksMax) return this.#giveUp();
    if (this.#calls.size === 0) return;
    if (this.#unansweredTicks === 0) this.#socket.send(formatRequest(1, 'maintenance.status', {}));
    if (++this.#unansweredTicks > unansweredTicksMax) this.#suspect(true);
  }

  #giveUp(): void {
    for (const call of this.#calls) call.destroy(new Error('the member is not responding'));
    this.#end('the member is not responding');
  }

  #end(reason: string): void {
    if (this.#isClosed) return;
    this.close();
    this.#options.closed(reason);
  }
}

function parseFrame(text: string): { heartbeat?: HeartbeatParams; status?: StatusResult } {
  try {
    const { method, params, result } = JSON.parse(text);
    const isHeartbeat = method === 'heartbeat' && typeof params?.clusterId === 'string';
    return isHeartbeat ? { heartbeat: params } : { status: result };
  } catch {
    return {};
  }
}
