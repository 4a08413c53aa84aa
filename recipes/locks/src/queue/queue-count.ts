import { type CallOptions, type Client, CompactedError } from '@lockstep/client';
import { type QueueCount, type TurnRule, Turns } from '@lockstep/client/internal';

export interface CountResult extends QueueCount {
  readonly revision: number;
}

/**
 * Counts the entries of a queue.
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
      const { blocking, weight, header } = counted;
      return { blocking, weight, revision: header.revision };
    } catch (error) {
      if (!(error instanceof CompactedError)) throw error;
    }
  }
}
