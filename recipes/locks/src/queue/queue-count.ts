import { type CallOptions, type Client, CompactedError } from '@lockstep/client';
import { type QueueCount, shareOf, type TurnRule, Turns } from '@lockstep/client/internal';
import { readQueues } from './read-queues.ts';

export interface CountResult extends QueueCount {
  readonly revision: number;
}

/**
 * Counts the entries of a queue. Reads them only if the member is too old to count.
 * @param token counts only the entries that are older than the entry with this token.
 */
export async function countQueue(
  client: Client,
  rule: TurnRule,
  token: number | undefined,
  call: CallOptions,
): Promise<CountResult> {
  for (;;) {
    try {
      const counted = await Turns.of(client).count({ turn: rule, createRevision: token }, call);
      if (counted === undefined) return await readAndCount(client, rule, token, call);
      const { blocking, weight, header } = counted;
      return { blocking, weight, revision: header.revision };
    } catch (error) {
      if (!(error instanceof CompactedError)) throw error;
    }
  }
}

async function readAndCount(
  client: Client,
  rule: TurnRule,
  token: number | undefined,
  call: CallOptions,
): Promise<CountResult> {
  const maxCreateRevision = token === undefined ? undefined : token - 1;
  const { kvs, revision } = await readQueues(client, rule.queues, { ...call, maxCreateRevision });
  let [blocking, weight] = [0, 0];
  for (const { wireKey: key, wireValue, lease } of kvs) {
    if (typeof key !== 'string') continue;
    const value = typeof wireValue === 'string' ? wireValue : '';
    const share = shareOf(rule, { key, value, lease });
    blocking += share.blocking;
    weight += share.weight;
  }
  return { blocking, weight, revision };
}
