import type { Duplex } from 'node:stream';
import type { RequestError } from '@lockstep/client/internal/protocol';

/**
 * Sends an error response on a socket for which Node has no ServerResponse, and closes the socket.
 */
export function refuseSocket(socket: Duplex, error: RequestError): void {
  if (!socket.writable) {
    socket.destroy();
    return;
  }
  const body = `${JSON.stringify({ error: error.toWire() })}\n`;
  const head = [
    `HTTP/1.1 ${error.kind.http} Refused`,
    'content-type: application/json',
    `content-length: ${Buffer.byteLength(body)}`,
    'connection: close',
  ];
  socket.on('error', () => socket.destroy());
  socket.end(`${head.join('\r\n')}\r\n\r\n${body}`, () => socket.destroy());
}
