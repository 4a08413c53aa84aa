import { subprotocol } from '../../protocol/index.ts';
import { invalid } from '../errors/errors.ts';
import {
  abnormalEnd,
  closedWith,
  type Dial,
  type HttpGet,
  type TransportEnd,
} from './transport.ts';

/** Browsers don't tell a page why its handshake failed. */
const notOpened =
  "the connection failed; if the member is running, check that its --allow-origin includes this page's origin";

export const dialBrowser: Dial = (url, handler, tls) => {
  if (tls !== undefined) {
    throw invalid('the tls option works only in Node; omit it and use an https:// endpoint');
  }
  const socket = new WebSocket(url, subprotocol);
  let done = false;
  let hasOpened = false;
  const finish = (end: TransportEnd): void => {
    if (done) return;
    done = true;
    handler.closed(end);
  };
  socket.onopen = () => {
    hasOpened = true;
    if (!done) handler.opened();
  };
  socket.onmessage = (event) => {
    if (done) return;
    if (typeof event.data === 'string') handler.frame(event.data);
    else finish(abnormalEnd('received an unexpected binary frame'));
  };
  socket.onclose = (event) =>
    finish(hasOpened ? closedWith(event.code, event.reason) : abnormalEnd(notOpened));
  return {
    send(frames) {
      for (const frame of frames) socket.send(frame);
    },
    close() {
      done = true;
      socket.close(1000);
    },
  };
};

/** Ignores the `tls` option, because the browser manages certificates itself. */
export const httpGet: HttpGet = async (url, { authorization, signal }) => {
  const headers = authorization === undefined ? {} : { authorization };
  const { status, headers: responseHeaders, body } = await fetch(url, { headers, signal });
  return {
    status,
    header: (name) => responseHeaders.get(name),
    body: body === null ? none() : readChunks(body.getReader()),
  };
};

async function* none(): AsyncGenerator<Uint8Array, void, undefined> {}

/** Not every browser supports async iteration over a stream. */
async function* readChunks(
  reader: ReadableStreamDefaultReader<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    for (;;) {
      const { done, value } = await reader.read();
      if (done) return;
      yield value;
    }
  } finally {
    await reader.cancel().catch(() => {});
  }
}
