import type { Clock } from '../io-interfaces.ts';
import { SlowRequests } from '../service/slow-requests.ts';
import type { Closers } from './client-port.ts';
import type { Log } from './logger.ts';

export function openSlowRequestLog(log: Log, clock: Clock, closers: Closers): SlowRequests {
  const slowRequests = new SlowRequests(clock, (sentence, fields) =>
    log.process('slow_request', sentence, fields),
  );
  closers.push(async () => slowRequests.close());
  return slowRequests;
}
