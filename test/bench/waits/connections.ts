import { once } from 'node:events';
import { get } from 'node:http';
import { subprotocol, webSocketPath } from '@lockstep/client/internal/protocol';
import { WebSocket } from 'ws';
import type { Endpoint } from '../model.ts';
import { call } from './call.ts';

const megabyte = 1_000_000;

/** Selects the keys of {@link putLargeValues}. */
export const largeRange = { key: 'large/', rangeEnd: 'large0' };

/** Writes keys that are together the largest possible response. */
export async function putLargeValues(leader: Endpoint): Promise<void> {
  for (let at = 0; at < 4; at++) {
    await call(leader, 'kv.put', { key: `large/${at}`, value: 'b'.repeat(megabyte) });
  }
}

export async function openWebSocket({ host, port }: Endpoint): Promise<WebSocket> {
  const url = `ws://${host}:${port}${webSocketPath}`;
  const socket = new WebSocket(url, subprotocol, { perMessageDeflate: false });
  await once(socket, 'open');
  // The member may close connections that it cannot afford.
  socket.on('error', () => {});
  return socket;
}

/** Returns how long a probe on a new connection takes. */
export async function newConnectionMs({ host, port }: Endpoint): Promise<number> {
  const sinceMs = performance.now();
  const [response] = await once(get({ host, port, path: '/livez', agent: false }), 'response');
  response.resume();
  return performance.now() - sinceMs;
}
