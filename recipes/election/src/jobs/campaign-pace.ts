/**
 * Paces the campaigns of a client's jobs. They all campaign at once at startup, after an outage and
 * when another replica stops, and hundreds of them would crowd out the application's requests.
 */
import type { Client } from '@lockstep/client';
import { whenAborted } from '@lockstep/client/internal';
import type { Pace } from '../campaign.ts';

const concurrentStepsMax = 4;

const byClient = new WeakMap<Client, Pace>();

export function campaignPaceOf(client: Client): Pace {
  const pace = byClient.get(client) ?? newPace();
  byClient.set(client, pace);
  return pace;
}

function newPace(): Pace {
  const waiting = new Set<() => void>();
  let running = 0;
  const untilTurn = (signal: AbortSignal): Promise<void> =>
    new Promise((resolve, reject) => {
      const start = (): void => {
        waiting.delete(start);
        forget();
        resolve();
      };
      waiting.add(start);
      const forget = whenAborted(signal, (reason) => {
        waiting.delete(start);
        reject(reason);
      });
    });
  return async (step, signal) => {
    if (running < concurrentStepsMax) running++;
    else await untilTurn(signal);
    try {
      return await step();
    } finally {
      const [next] = waiting;
      if (next === undefined) running--;
      else next();
    }
  };
}
