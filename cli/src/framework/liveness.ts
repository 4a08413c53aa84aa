/**
 * Lets `lockstep health --alive` check that its container's main process responds, without knowing
 * its addresses, certificates or users. They use an abstract socket named after the PID namespace,
 * because containers can share a network.
 */

import { readlinkSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { systemClock } from '@lockstep/client/internal/base';

const answer = 'alive';

/**
 * Answers liveness checks until the process exits. If a container has several processes, only the
 * first one answers.
 */
export function serveLiveness(): void {
  const path = socketName();
  if (path === undefined) return;
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.end(answer);
  });
  // Ignore listen errors, which must not stop a member. Another process may own the socket, or the
  // system may forbid it.
  server.on('error', () => {});
  server.listen({ path });
  server.unref();
}

/** Returns why no process responds; undefined if one does. */
export function whyNotAlive(timeoutMs: number): Promise<string | undefined> {
  const path = socketName();
  if (path === undefined) return Promise.resolve('--alive works only on Linux');
  return new Promise((resolve) => {
    let received = '';
    const socket = connect({ path });
    const cancel = systemClock.after(timeoutMs, () => {
      socket.destroy();
      resolve(`the process did not respond within ${timeoutMs} ms`);
    });
    const end = (reason: string | undefined): void => {
      cancel();
      resolve(reason);
    };
    socket.on('data', (part) => {
      received += part.toString();
    });
    socket.on('error', () => end('no lockstep member, gateway or other service is running here'));
    socket.on('end', () => end(received === answer ? undefined : 'the process is shutting down'));
  });
}

function socketName(): string | undefined {
  if (process.platform !== 'linux') return undefined;
  return `\0lockstep-alive-${readlinkSync('/proc/self/ns/pid')}`;
}
