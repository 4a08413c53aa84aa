import type { QueueClient } from '@lockstep/election/internal';
import { LazyModule } from '../page/lazy-module.ts';
import { shortId } from '../page/quantities.ts';

export const recipes = new LazyModule(() => import('./recipes.ts'));

export function clientText({
  identity,
  process,
  lease,
}: Pick<QueueClient, 'identity' | 'process' | 'lease'>): string {
  return identity || process || `unnamed client ${shortId(lease)}`;
}
