import type { EventEmitter } from 'node:events';

/** Resolves when a socket, session or stream is closed, even by a reset. `once` rejects then. */
export function closeOf(closing: EventEmitter): Promise<void> {
  closing.on('error', () => undefined);
  return new Promise((resolve) => {
    closing.once('close', () => resolve());
  });
}
