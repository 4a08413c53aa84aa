import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { WebSocket } from 'ws';
import { bytesSubprotocol, subprotocol } from '../../protocol/index.ts';
import { isObject } from '../base/is-object.ts';
import { hostName } from '../runtime/host-name-node.ts';
import { encodeTextFrames, parseBinaryMessage } from './frames-node.ts';
import { lookupOptionFor } from './known-addresses-node.ts';
import { proxyFor } from './proxy-node.ts';
import { describeError, faults, secureOptions } from './sockets-node.ts';
import {
  abnormalEnd,
  closedWith,
  type Dial,
  type OwnTransport,
  type TransportEnd,
} from './transport.ts';
import { userAgentOf } from './user-agent-node.ts';

/**
 * Larger than any frame from a member: an event can have two values of 10 MiB, and JSON takes six
 * bytes for a control character.
 */
const frameBytesMax = 128 * 1024 * 1024;

export const dialNode: Dial = (url, handler, tls): OwnTransport => {
  const proxy = proxyFor(url);
  const host = proxy?.host ?? new URL(url).hostname;
  const socket = new WebSocket(url, [subprotocol, bytesSubprotocol], {
    createConnection: proxy?.connect,
    headers: { 'user-agent': userAgentOf(hostName(), process) },
    // Compressing small messages costs more CPU time than it saves.
    perMessageDeflate: false,
    maxPayload: frameBytesMax,
    ...(tls && secureOptions(tls)),
    ...lookupOptionFor(host),
  });
  // The underlying socket. Stays null in Bun, which replaces `ws` with its own WebSocket.
  let stream: Socket | null = null;
  let problem: TransportEnd | undefined;
  let done = false;
  const finish = (end: TransportEnd): void => {
    if (done) return;
    done = true;
    handler.closed(end);
  };
  socket.on('upgrade', (response) => {
    stream = response.socket;
  });
  const alive = (): void => {
    if (!done) handler.alive();
  };
  socket.on('open', () => {
    // Count partial data as a sign of life, because a large message may take seconds on a slow
    // network.
    stream?.on('data', alive);
    if (!done) handler.opened();
  });
  socket.on('message', (data, isBinary) => {
    if (done) return;
    if (!isBinary) return handler.frame(data.toString());
    const parsed = parseBinaryMessage(data as Buffer);
    if (parsed !== undefined) return handler.frame(parsed.text, parsed.response);
    finish(abnormalEnd('received an unexpected binary frame'));
    socket.terminate();
  });
  socket.on('ping', alive).on('pong', alive);
  // Save the error for the 'close' event, which always follows.
  socket.on('error', (error: Error & { code?: string }) => {
    problem = abnormalEnd(describeError(error), faults[error.code ?? '']);
  });
  socket.on('unexpected-response', async (_request, response) => {
    finish(await refusalOf(response, url));
    socket.terminate();
  });
  socket.on('close', (code, reason) => {
    finish(problem ?? closedWith(code, reason.toString()));
  });
  return {
    timeoutReason: proxy && `the connection attempt timed out; ${proxy.hint}`,
    peer: () => (stream?.remoteAddress ? { host, address: stream.remoteAddress } : undefined),
    send(frames) {
      // Drop the frames if the socket is closing. The 'close' event reports the failure to all
      // calls in flight.
      if (socket.readyState !== WebSocket.OPEN) return;
      if (stream) stream.write(encodeTextFrames(frames));
      else for (const frame of frames) socket.send(frame);
    },
    ping() {
      if (socket.readyState === WebSocket.OPEN) socket.ping();
    },
    close() {
      done = true;
      if (socket.readyState !== WebSocket.OPEN) return socket.terminate();
      socket.close(1000);
      // Do not wait for the peer's close frame, which would keep the process alive.
      stream?.destroySoon();
    },
  };
};

/** How much of an error response to read. This is enough for a member's or proxy's message. */
const errorBodyBytesMax = 4096;

async function refusalOf(response: IncomingMessage, url: string): Promise<TransportEnd> {
  const text = await readBodyStart(response);
  const sentence = errorMessageOf(text);
  return sentence === undefined
    ? abnormalEnd(describeStatus(response, text, url))
    : abnormalEnd(`the member rejected the connection: ${sentence}`, 'refused');
}

/** Describes an HTTP status from a server that is not a member, with the likely fix. */
function describeStatus(
  { statusCode = 0, headers }: IncomingMessage,
  text: string,
  url: string,
): string {
  const status = `the server returned HTTP ${statusCode}`;
  if (headers.location !== undefined) return `${status}, a redirect to ${headers.location}`;
  if (url.startsWith('ws:') && /\b(?:https|tls|ssl)\b/i.test(text)) {
    return `${status}: if it requires TLS, use https://`;
  }
  if (statusCode !== 404) return status;
  return url.endsWith('/v1/ws')
    ? `${status}: if this is an etcd server, connect through a gateway started with "lockstep serve --upstream ADDRESS"`
    : `${status}: if the members are served under this path, add a trailing slash`;
}

async function readBodyStart(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let length = 0;
  try {
    for await (const chunk of response as AsyncIterable<Buffer>) {
      chunks.push(chunk);
      length += chunk.length;
      if (length >= errorBodyBytesMax) break;
    }
  } catch {
    // The connection closed early. Use what has arrived, since the status code is already known.
  }
  return Buffer.concat(chunks).subarray(0, errorBodyBytesMax).toString();
}

/** Returns the message of a member's error response [W-40]. */
function errorMessageOf(text: string): string | undefined {
  try {
    const answer: unknown = JSON.parse(text);
    const error = isObject(answer) ? answer.error : undefined;
    const message = isObject(error) ? error.message : undefined;
    return typeof message === 'string' ? message.replace(/\p{Cc}+/gu, ' ') : undefined;
  } catch {
    return undefined;
  }
}
