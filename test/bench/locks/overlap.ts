import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { TcpProxy } from '../../support/network/tcp-proxy.ts';
import type { Endpoint, LockStyle, OtherLock } from '../model.ts';
import { Contender } from './contender.ts';
import { monotonicMs } from './order.ts';

/** Lets the holder renew its lease at least once before the connection stalls. */
const settleMs = 1_500;
/** Some libraries never report the loss. */
export const noticeMsMax = 60_000;

export interface OverlapFigures {
  readonly ttl: number;
  /**
   * In milliseconds after the connection stalled; infinite if it took longer than
   * {@link noticeMsMax}.
   */
  readonly lossNoticedMs: number;
  readonly newHolderMs: number;
}

/**
 * Measures how long two processes hold a lock when the holder's connection stays open but transmits
 * no data.
 */
export async function cutOffHolder(
  endpoint: Endpoint,
  style: LockStyle | OtherLock,
  ttl: number,
): Promise<OverlapFigures> {
  const name = `bench/overlap-${randomUUID()}`;
  const proxy = await TcpProxy.start(`${endpoint.host}:${endpoint.port}`);
  const through = { host: '127.0.0.1', port: Number(proxy.address.split(':')[1]) };
  const first = await Contender.start({ style, ttl, endpoint: through });
  const second = await Contender.start({ style, ttl, endpoint });
  try {
    await first.run({ do: 'acquire', name });
    const noticed = first.run({ do: 'await loss', name });
    const held = second.run({ do: 'acquire', name });
    await sleep(settleMs);
    proxy.silence();
    const since = monotonicMs();
    const never = sleep(noticeMsMax, Number.POSITIVE_INFINITY, { ref: false });
    const [noticedAt, heldAt] = await Promise.all([Promise.race([noticed, never]), held]);
    return { ttl, lossNoticedMs: noticedAt - since, newHolderMs: heldAt - since };
  } finally {
    first.stop();
    second.stop();
    proxy.close();
  }
}
