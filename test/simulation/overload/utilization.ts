import assert from 'node:assert/strict';
import { OpenLoop } from './open-loop.ts';
import { methods, semaphore } from './workloads.ts';

const load = { method: methods.run, taskMs: 200, timeoutMs: 60_000, clients: 3, seed: 1 };

export const busyShareMin = 0.8;

/** Returns the share of permits that are in use under a backlog. */
export async function utilization(cluster, limit, options = {}) {
  const loop = new OpenLoop(cluster, { ...load, kind: semaphore(limit), ...options });
  const ideal = (limit * 1_000) / load.taskMs;
  await loop.warmUp();
  await loop.run({ ms: 500, perSecond: 3 * ideal });
  const rate = await loop.run({ ms: 2_000, perSecond: ideal });
  await loop.finish();
  assert.deepEqual([...loop.violations], []);
  assert.ok(loop.requests.every(({ grantedAt }) => grantedAt !== undefined));
  return rate / ideal;
}
