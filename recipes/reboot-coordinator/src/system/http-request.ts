/** The shared HTTP client. The `internal/node` entry point may change in any version. */
import { type IncomingMessage, request } from 'node:http';
import { request as requestTls } from 'node:https';
import type { ProxyRoute } from '@lockstep/client/internal/node';

export interface HttpRequest {
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** A request with a body is a POST. */
  readonly body?: string | undefined;
  /** Aborts the request, including reading the response body. */
  readonly signal: AbortSignal;
  /** Opens the connection, for example through a proxy. Defaults to a direct connection. */
  readonly connect?: ProxyRoute['connect'] | undefined;
}

const connectMsMax = 10_000;

/**
 * Sends a request and follows no redirect. The caller reads or destroys the response. Uses
 * node:http because `fetch` refuses some ports, such as 10080, and cannot use the client's code for
 * proxies.
 */
export function httpRequest(
  url: URL,
  { headers, body, signal, connect }: HttpRequest,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const outgoing = (url.protocol === 'https:' ? requestTls : request)(url, {
      method: body === undefined ? 'GET' : 'POST',
      headers: {
        host: url.host,
        accept: '*/*',
        'user-agent': 'lockstep',
        connection: 'close',
        ...headers,
      },
      signal,
      timeout: connectMsMax,
      ...(connect && { createConnection: connect }),
    });
    outgoing.on('timeout', () => {
      if (outgoing.socket?.connecting) outgoing.destroy(new Error('the connection has timed out'));
    });
    outgoing.on('response', resolve);
    outgoing.on('error', (error) => reject(new Error(reasonOf(error))));
    outgoing.on('close', () => reject(new Error('the connection has ended without a response')));
    outgoing.end(body);
  });
}

export function isSuccess({ statusCode = 0 }: IncomingMessage): boolean {
  return statusCode >= 200 && statusCode < 300;
}

/** Reads a response body as text. @throws Error if it is incomplete or too long. */
export async function textOf(response: IncomingMessage, mebibytesMax: number): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > mebibytesMax * 2 ** 20) {
      throw new Error(`the response has more than ${mebibytesMax} MiB`);
    }
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

/** Returns the message of the innermost error. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const cause = error.cause instanceof Error ? reasonOf(error.cause) : '';
  if (cause !== '') return cause;
  // If the connection to every address fails, the AggregateError has no message.
  if (error instanceof AggregateError && error.message === '') {
    return error.errors.map(reasonOf).join(', ');
  }
  return error.message;
}
