/** Decides where a session's lease renewer runs. */
import { inBackground, platform } from '#platform';
import { messageOf } from '../base/error-message.ts';
import type { Client } from '../core/client.ts';
import { wireOf } from '../core/client-internals.ts';
import { LeaseRenewer } from './lease-renewer.ts';
import type { RenewerStarter } from './renewer-channel.ts';

export type KeepAlive = 'loop' | 'worker' | undefined;

const renewersByClient = new WeakMap<Client, Set<LeaseRenewer>>();
const simulatedThreads = new WeakMap<Client, () => Client>();

/**
 * Lets a simulation run a client's lease renewers on a second client, whose clock keeps running.
 */
export function simulateThread(client: Client, threadClient: () => Client): void {
  simulatedThreads.set(client, threadClient);
}

/**
 * Loads what it takes to start the thread without waiting. Resolves with undefined if no thread
 * should be used. Never rejects: if none can be used, `start` throws the reason.
 */
export async function threadAccess(
  client: Client,
  keepAlive: KeepAlive,
): Promise<RenewerStarter | undefined> {
  if (keepAlive === 'loop' || platform.renewerStarter === undefined) return undefined;
  const wire = wireOf(client);
  // A test cluster can't use the thread, because it has no sockets.
  if (wire.hasSimulatedClock) {
    const threadClient = simulatedThreads.get(client);
    return threadClient && inThisThread(threadClient);
  }
  if (keepAlive === undefined && wire.options.dial !== undefined)
    return failingWith('a worker thread cannot use the dial option');
  return platform.renewerStarter(wire).catch(failingWith);
}

export function inThisThread(clientOf: () => Client): RenewerStarter {
  return {
    start(lease, { report }) {
      const client = clientOf();
      const renewers = renewersByClient.get(client) ?? new Set();
      renewersByClient.set(client, renewers);
      const host = { clock: client.clock, renewers, connect: () => client, report };
      const renewer = new LeaseRenewer(host, lease);
      return {
        send: (message) => inBackground(() => renewer.handle(message)),
        poll: () => {},
        close: () => renewer.stop(),
      };
    },
  };
}

function failingWith(cause: unknown): RenewerStarter {
  return {
    start() {
      throw new Error(messageOf(cause), { cause });
    },
  };
}
