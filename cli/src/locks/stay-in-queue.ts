import { type Client, LeaseLostError, pause } from '@lockstep/client';
import { isOutage } from '@lockstep/locks/internal';
import { type Io, warn } from '../shell/index.ts';

const retryMs = 500;

/**
 * Repeats a wait whose lease has expired, also while no member answers. A first attempt without an
 * answer fails, see `StoreWait`.
 */
export async function stayInQueue<Result>(
  io: Io,
  { clock }: Client,
  signal: AbortSignal,
  wait: () => Promise<Result>,
): Promise<Result> {
  let state: 'first attempt' | 'lease lost' | 'outage' = 'first attempt';
  for (;;) {
    try {
      return await wait();
    } catch (error) {
      if (error instanceof LeaseLostError) {
        warn(io, `lost the position in the queue, and entered it again: ${error.message}`);
        state = 'lease lost';
        continue;
      }
      if (state === 'first attempt' || !isOutage(error)) throw error;
      if (state !== 'outage') warn(io, 'no member answers; still waiting');
      state = 'outage';
      await pause(clock, retryMs, signal);
      signal.throwIfAborted();
    }
  }
}
