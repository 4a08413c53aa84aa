import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { messageOf } from '@lockstep/client/internal';
import { formatAddress, parseAddress } from '@lockstep/client/internal/base';
import {
  type Context,
  exitCodes,
  print,
  UsageError,
  untilAborted,
  untilStopped,
} from '../framework/index.ts';
import { serveLiveness } from '../framework/liveness.ts';
import { Collector } from './collector.ts';

/** Runs `lockstep exporter` until it is stopped, and returns the exit code. */
export async function runExporter(context: Context, listen: string): Promise<number> {
  const address = parseAddress(listen);
  if (address === undefined)
    throw new UsageError(`--listen is "${listen}"; expected HOST:PORT, such as 127.0.0.1:9379`);
  return untilStopped(context, async (client, signal) => {
    const collector = new Collector(context, client, signal);
    const server = createServer((request, response) => void respond(collector, request, response));
    await once(server.listen(address), 'listening').catch((error: unknown) => {
      throw new Error(`cannot listen on ${listen} (${messageOf(error)}); change --listen`);
    });
    try {
      serveLiveness();
      collector.start();
      const { port } = server.address() as AddressInfo;
      const url = `http://${formatAddress({ ...address, port })}/metrics`;
      await print(context.io, `Lockstep serves metrics at ${url}\n`);
      await untilAborted(signal);
      return exitCodes.ok;
    } finally {
      server.close();
      server.closeAllConnections();
    }
  });
}

async function respond(
  collector: Collector,
  { url = '', headers }: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (url.split('?')[0] !== '/metrics') {
    response.writeHead(404, { 'content-type': 'text/plain' }).end('not found; use /metrics\n');
    return;
  }
  // Respond before Prometheus gives up, or a slow store would make the exporter look down.
  const timeoutSeconds = Number(headers['x-prometheus-scrape-timeout-seconds']) || 10;
  const text = await collector.scrape((timeoutSeconds * 1_000) / 2);
  response.writeHead(200, { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' }).end(text);
}
