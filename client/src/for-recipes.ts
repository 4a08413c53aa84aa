/** Parts of the client for recipes. The checks and channels do nothing in browsers. */

import * as platform from '#platform';
import type { Client } from './client.ts';
import type { TraceChannel, TracingChannels } from './connection/trace.ts';
import { wireOf } from './connection/wire.ts';
import { invalid, isObject } from './errors.ts';

export { isQueueKeyOf, kindInQueueKey, leaseInHex } from '@lockstep/client/protocol';
export { hasSubscribers } from './connection/trace.ts';
export { TransientMap } from './transient-map.ts';

/** The diagnostics channel `lockstep.lock`, for waits in the queues of locks and elections. */
export const lockChannel: TraceChannel = platform.lockChannel;

/** The tracing channel `lockstep.wait`, for the outcome and duration of each of these waits. */
export const waitChannels: TracingChannels = platform.waitChannels;

/** Returns whether the client is being closed, and only waits for tasks that run already. */
export function isFinishing(client: Client): boolean {
  return wireOf(client).isFinishing;
}

/**
 * Makes {@link Client.close} wait for work, for at most `drainMs`, until the returned function is called.
 * @param isCaller returns whether `close` was called by a task that has started this work, and may hold what it waits for.
 */
export function keepOpen(client: Client, isCaller: () => boolean): () => void {
  const { tasks } = wireOf(client);
  let finish = (): void => {};
  const done = new Promise<void>((resolve) => {
    finish = resolve;
  });
  const task = { done, isCaller };
  tasks.add(task);
  return () => {
    tasks.delete(task);
    finish();
  };
}

/** Emits one process warning for each unknown option of a function. */
export function checkOptionNames(
  what: string,
  options: object,
  known: Readonly<Record<string, true>>,
): void {
  platform.checkOptionNames(what, options, known);
}

/**
 * Returns the first argument of a constructor. Locks also accept a session there, so callers pass one by mistake.
 * @throws InvalidError if it is no client.
 */
export function checkedClient(what: string, client: Client): Client {
  if (typeof client?.txn === 'function') return client;
  const isSession = isObject(client) && 'leaseId' in client;
  const hint = isSession ? ', not a Session: pass session.client' : '';
  throw invalid(`the first argument of ${what} must be a Client${hint}`);
}
