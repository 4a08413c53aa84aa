import { once } from 'node:events';
import { createServer, type RequestOptions, request, type Server } from 'node:http';
import https from 'node:https';
import { syncBuiltinESMExports } from 'node:module';
import type { AddressInfo } from 'node:net';
import { webhook } from './stored-values.ts';

/** Redirects this process's webhook requests to a local server, since the stored data fixes the URL. */
export async function startReceiver(t: { after(run: () => void): void }): Promise<Server> {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const original = https.request;
  const redirected = (url: URL, options: RequestOptions) =>
    String(url) === webhook
      ? request({ host: '127.0.0.1', port, method: options.method, agent: false })
      : original(url, options);
  Object.assign(https, { request: redirected });
  syncBuiltinESMExports();
  t.after(() => {
    https.request = original;
    syncBuiltinESMExports();
    server.close();
  });
  return server;
}
