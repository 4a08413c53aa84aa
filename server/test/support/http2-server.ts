/** The HTTP/2 server of the APIs without the APIs. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { Http2Connection } from '../../src/etcd/http2/http2-connection.ts';
import type { Http2Stream } from '../../src/etcd/http2/http2-stream.ts';

export interface Http2Server {
  readonly port: number;
  /** Open connections and their sockets. */
  readonly connections: ReadonlyMap<Http2Connection, Socket>;
}

/** @param request handles each request; it must call `read`. */
export async function openHttp2(
  t: TestContext,
  request: (stream: Http2Stream) => void,
  streamsMax = 100,
): Promise<Http2Server> {
  const connections = new Map<Http2Connection, Socket>();
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    const connection = new Http2Connection(socket, {
      streamsMax,
      request,
      pinged: () => {},
      closed: () => connections.delete(connection),
    });
    connections.set(connection, socket);
    socket.once('end', () => connection.cut());
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => {
    for (const connection of connections.keys()) connection.cut();
    server.close();
  });
  return { port: (server.address() as AddressInfo).port, connections };
}
