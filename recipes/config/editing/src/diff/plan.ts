import type { Client } from '@lockstep/client';
import { historyOf } from '@lockstep/client/internal';
import {
  type Baseline,
  type Change,
  type Comparison,
  changeOf,
  type Difference,
  differencesOf,
  isMetadataChange,
  type Plan,
} from './diff.ts';
import { transactionsFor } from './transactions.ts';

/**
 * Compares the store with a target and plans the writes.
 * @param show called with each difference, except for those in type metadata.
 */
export async function planOf(
  client: Client,
  comparison: Comparison,
  show: (difference: Difference) => void | Promise<void>,
): Promise<Plan> {
  const compared: Baseline = { revision: 0, kept: new Map() };
  const earlier = historyOf(client);
  let changes: Change[] = [];
  const metadataDiffs: Difference[] = [];
  for await (const difference of differencesOf(client, comparison, compared)) {
    const change = changeOf(difference);
    changes.push(change);
    if (isMetadataChange(change)) metadataDiffs.push(difference);
    else await show(difference);
  }
  const { retyped = [], ignoresForm } = comparison;
  if (ignoresForm && retyped.length === 0 && metadataDiffs.length === changes.length) changes = [];
  const batches = await transactionsFor(client, changes, metadataDiffs);
  return {
    ...compared,
    ...batches,
    comparison,
    changes,
    retyped,
    history: earlier ?? historyOf(client),
  };
}

/** Returns for example "2 keys to add, 1 to delete". */
export function summarizePlan({ changes, retyped }: Pick<Plan, 'changes' | 'retyped'>): string {
  const valueChanges = changes.filter((change) => !isMetadataChange(change));
  const parts = (['add', 'change', 'delete'] as const).flatMap((type) => {
    const count =
      valueChanges.filter((change) => change.type === type).length +
      (type === 'change' ? retyped.filter(({ keepsText }) => keepsText).length : 0);
    return count === 0 ? [] : [{ type, count }];
  });
  if (parts.length === 0) return 'only the key order or formatting changes';
  return parts
    .map(
      ({ type, count }, at) => `${count}${at > 0 ? '' : count === 1 ? ' key' : ' keys'} to ${type}`,
    )
    .join(', ');
}
