import { memberEventKinds } from '../../../server/src/member/log-events.ts';
import { processEventKinds } from '../../../server/src/start/logger.ts';

export function eventFacts(): string[] {
  const names = Object.keys({ ...memberEventKinds, ...processEventKinds });
  return names.map((name) => `event ${name}`);
}
