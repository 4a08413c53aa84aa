import type { Clock } from '../io-interfaces.ts';
import { AuditLog } from '../service/audit/audit-log.ts';
import type { Closers } from './client-port.ts';
import type { Log } from './logger.ts';

export function openAuditLog(log: Log, clock: Clock, closers: Closers): AuditLog {
  const audit = new AuditLog(
    (event, sentence, fields) => log.process(event, sentence, fields),
    clock,
  );
  closers.push(async () => audit.close());
  return audit;
}
