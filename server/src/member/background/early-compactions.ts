import type { MemberId } from '@lockstep/client/protocol';

/** How long `status` keeps reporting an early compaction. */
const reportForSeconds = 24 * 60 * 60;

/** The resource that a majority of the voters is short of. */
export interface Shortage {
  readonly of: 'disk' | 'quota';
  readonly memberIds: readonly MemberId[];
}

/** Records when this member made the cluster discard history before its retention ended. */
export class EarlyCompactions {
  /** The number of early compactions since this process started. */
  count = 0;
  #latest: { readonly shortage: Shortage; readonly atSeconds: number } | undefined;

  add(shortage: Shortage, atSeconds: number): void {
    this.count++;
    this.#latest = { shortage, atSeconds };
  }

  problems(nowSeconds: number, nameOf: (memberId: MemberId) => string): string[] {
    const latest = this.#latest;
    if (latest === undefined || nowSeconds - latest.atSeconds >= reportForSeconds) return [];
    return [earlyCompactionMessage(latest.shortage, nameOf)];
  }
}

export function earlyCompactionMessage(
  { of, memberIds }: Shortage,
  nameOf: (memberId: MemberId) => string,
): string {
  const names = memberIds.map(nameOf).sort().join(', ');
  const space = of === 'disk' ? 'disk space' : 'quota';
  const remedy = of === 'disk' ? 'free up or add disk space' : 'raise the quota';
  return `history was compacted early because ${names} ran low on ${space}; to retain more history, ${remedy}`;
}
