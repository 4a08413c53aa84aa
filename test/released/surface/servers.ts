import { on, once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@lockstep/client';
import { methodNames } from '@lockstep/client/internal/protocol';
import { RebootServer } from '@lockstep/reboot-coordinator/internal/node';
import { startMember } from '@lockstep/server';
import { WebSocket } from 'ws';
import { grpcFacts } from './grpc.ts';
import { clientRouteFacts, fleetlockRouteFacts, metricsRouteFacts } from './http-routes.ts';

export async function serverFacts(): Promise<string[]> {
  const dataDir = mkdtempSync(join(tmpdir(), 'lockstep-surface-'));
  const metrics = await freeAddress();
  const member = await startMember({
    dataDir,
    listen: '127.0.0.1:0',
    metricsListen: [metrics],
    walSegmentBytes: 1024 * 1024,
  });
  const address = member.clientAddress;
  const client = new Client({ endpoints: address });
  const reboots = await RebootServer.start(client, { listen: '127.0.0.1:0' });
  try {
    // Waits until the member has a leader.
    await client.put('a', '1');
    return [
      ...(await clientRouteFacts(`http://${address}`)),
      ...(await metricsRouteFacts(`http://${metrics}`)),
      ...(await fleetlockRouteFacts(`http://${reboots.address}`)),
      ...(await methodFacts(address)),
      ...(await grpcFacts(address)),
      ...(await metricFacts('metric', address)),
      ...(await metricFacts('reboot-metric', reboots.address)),
    ];
  } finally {
    await reboots.stop();
    await client.close();
    await member.close();
    rmSync(dataDir, { recursive: true, force: true });
  }
}

/** Returns an address with a free port. A member does not report the port of `metricsListen`. */
async function freeAddress(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, 'close');
  return `127.0.0.1:${port}`;
}

/** Lists the methods of the WebSocket protocol. An unknown parameter prevents each call from being executed. */
async function methodFacts(address: string): Promise<string[]> {
  const socket = new WebSocket(`ws://${address}/v1/ws`, 'lockstep.v1');
  const frames = on(socket, 'message');
  await once(socket, 'open');
  for (const method of methodNames) {
    socket.send(JSON.stringify({ jsonrpc: '2.0', id: method, method, params: { noSuchParam: 1 } }));
  }
  const facts: string[] = [];
  const open = new Set<string>(methodNames);
  for await (const [data] of frames) {
    const { id, error } = JSON.parse(String(data));
    if (open.delete(id) && error?.data.code !== 'unknown_method') facts.push(`method ${id}`);
    if (open.size === 0) break;
  }
  socket.terminate();
  return facts;
}

async function metricFacts(kind: string, address: string): Promise<string[]> {
  const page = await (await fetch(`http://${address}/metrics`)).text();
  return [...page.matchAll(/^# TYPE (.+)/gm)].map(([, nameAndType]) => `${kind} ${nameAndType}`);
}
