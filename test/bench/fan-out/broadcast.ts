/** A bare `ws` server that stores nothing, and sends each POST's body to all of its clients. */
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { WebSocketServer } from 'ws';

const server = createServer(async (request, response) => {
  const body = await buffer(request);
  if (request.url === '/broadcast')
    for (const client of sockets.clients) client.send(body, { binary: false });
  response.end('{}');
});
const sockets = new WebSocketServer({ server });
sockets.on('connection', (client) => client.on('message', () => client.send('{"result":{}}')));
server.listen(0, '127.0.0.1', () => process.send?.(server.address()));
