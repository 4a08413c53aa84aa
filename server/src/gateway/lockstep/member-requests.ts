import {
  Agent,
  type ClientRequest,
  request as httpRequest,
  type IncomingMessage,
  type OutgoingHttpHeaders,
} from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { messageOf } from '@lockstep/client/internal/base';
import { RequestError } from '@lockstep/client/internal/protocol';
import { type EtcdTls, secureOptions } from '../../etcd/client/dialing.ts';
import type { SnapshotStream, Stamp } from '../../store.ts';

/**
 * Members close a connection that is idle for 5 s; the gateway closes it earlier, so that no
 * request is lost.
 */
const idleMsMax = 4_000;
/** Maximum HTTP connections per member. Further requests wait for a free one. */
const connectionsMax = 256;

/** The connection to the member broke before its response was complete. */
export class LostCallError extends Error {
  /** False if the member cannot have received the request. */
  readonly isSent: boolean;

  constructor(reason: string, isSent: boolean) {
    super(reason);
    this.isSent = isSent;
  }
}

export interface MemberRequest {
  /** http://host:port or https://host:port */
  readonly url: string;
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly headers: OutgoingHttpHeaders;
  readonly body: string;
  /** Called with the request before it is sent. */
  readonly started?: ((request: ClientRequest) => void) | undefined;
}

/** Sends HTTP requests to members over keep-alive connections. */
export class MemberRequests {
  readonly #plain: Agent;
  readonly #secure: HttpsAgent;
  readonly #tls: EtcdTls | undefined;

  constructor(tls: EtcdTls | undefined) {
    const kept = { keepAlive: true, timeout: idleMsMax, maxSockets: connectionsMax } as const;
    this.#plain = new Agent(kept);
    this.#secure = new HttpsAgent(kept);
    this.#tls = tls;
  }

  /** Resolves with the start of the response. @throws LostCallError (rejects) */
  send({ url, method, path, headers, body, started }: MemberRequest): Promise<IncomingMessage> {
    const isTls = url.startsWith('https:');
    const call = isTls
      ? httpsRequest(`${url}${path}`, {
          method,
          headers,
          agent: this.#secure,
          ...secureOptions(this.#tls),
        })
      : httpRequest(`${url}${path}`, { method, headers, agent: this.#plain });
    started?.(call);
    return new Promise((resolve, reject) => {
      let isSent = false;
      call.on('socket', (socket) => {
        // The request counts as sent once the socket is connected. Add no listener if it already
        // is: that would never fire, and would keep the request in memory.
        if (call.reusedSocket || socket.bytesRead > 0) isSent = true;
        else
          socket.once(isTls ? 'secureConnect' : 'connect', () => {
            isSent = true;
          });
      });
      call.on('response', resolve);
      call.on('error', (error) => reject(new LostCallError(reasonOf(error), isSent)));
      call.end(body);
    });
  }

  close(): void {
    this.#plain.destroy();
    this.#secure.destroy();
  }
}

/** Reads the rest of a response. @throws LostCallError (rejects) */
export function textOf(response: IncomingMessage): Promise<string> {
  return new Promise((resolve, reject) => {
    // Fail now if the connection is already broken, since no more events will fire.
    if (response.destroyed) reject(new LostCallError('the connection was lost', true));
    const chunks: Buffer[] = [];
    response.on('data', (chunk: Buffer) => chunks.push(chunk));
    response.on('end', () => resolve(Buffer.concat(chunks).toString()));
    response.on('error', (error) => reject(new LostCallError(reasonOf(error), true)));
  });
}

/**
 * Returns the error's message or code. Failing to connect to a host with several addresses gives an
 * AggregateError with no message.
 */
function reasonOf(error: NodeJS.ErrnoException): string {
  return error.message || (error.code ?? 'the connection was lost');
}

/** Streams a snapshot from a member's HTTP response. */
export class MemberSnapshot implements SnapshotStream {
  readonly stamp: Stamp;
  readonly #response: IncomingMessage;
  readonly #parts: AsyncIterator<Buffer>;

  /** @param term for the header, because the response has none. */
  constructor(response: IncomingMessage, term: number) {
    this.stamp = { revision: Number(response.headers['lockstep-revision']), term };
    this.#response = response;
    this.#parts = response[Symbol.asyncIterator]();
  }

  async next(): Promise<Uint8Array | undefined> {
    try {
      const { value, done } = await this.#parts.next();
      return done === true ? undefined : value;
    } catch (error) {
      const reason = messageOf(error);
      throw new RequestError('server_stopped', `the member aborted the snapshot: ${reason}`);
    }
  }

  close(): void {
    this.#response.destroy();
  }
}
