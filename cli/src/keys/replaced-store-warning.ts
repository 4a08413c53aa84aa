import type { WatchMark } from '@lockstep/client';
import { type Io, warn } from '../framework/index.ts';

export function warnIfReplaced(io: Io, item: WatchMark | { readonly type: 'events' }): void {
  if (item.type !== 'relisted' || item.reset === undefined) return;
  const why = 'it was restored from a backup or lost its data';
  const missed = item.complete
    ? ''
    : '; keys that no longer exist are reported only with --initial';
  warn(io, `the store was replaced (${why}), so all current keys were delivered as puts${missed}`);
}
