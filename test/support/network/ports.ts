import { createSocket } from 'node:dgram';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';

/**
 * Returns unused ports of 127.0.0.1 below the ephemeral range, so that no outgoing connection can
 * take the port of a member that is down.
 */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) ports.push(await freePortRun(1));
  return ports;
}

/** Returns the first of `length` consecutive free ports. */
export async function freePortRun(length: number): Promise<number> {
  const end = firstEphemeralPort();
  const begin = Math.max(1_024, end - 20_000);
  for (;;) {
    const first = begin + Math.floor(Math.random() * (end - begin - length));
    const run = Array.from({ length }, (_, at) => first + at);
    const free = await Promise.all(
      run.map(async (port) => (await reserve(port)) && (await isFree(port))),
    );
    if (free.every(Boolean)) return first;
  }
}

function firstEphemeralPort(): number {
  try {
    return Number.parseInt(readFileSync('/proc/sys/net/ipv4/ip_local_port_range', 'utf8'), 10);
  } catch {
    return 32_768; // Other systems use ports above this one.
  }
}

/**
 * Reserves a port until this process exits, so that concurrent tests do not use the port. Binds the
 * UDP port of the same number, because members use only TCP.
 */
function reserve(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4');
    socket.once('error', () => socket.close(() => resolve(false)));
    socket.bind({ port, address: '127.0.0.1', exclusive: true }, () => resolve(true));
    socket.unref();
  });
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
