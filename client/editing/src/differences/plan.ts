import type { Client } from '@lockstep/client';
import { textOf } from '../printable.ts';
import {
  type Change,
  type Compared,
  type Comparison,
  changeOf,
  type Difference,
  differencesOf,
  isOfShape,
  type Plan,
} from './difference.ts';
import { transactionsFor } from './guarded-write.ts';

const scalarBytesMax = 64;

/** Compares the store with a target. @param show is called with each difference of a value. */
export async function planOf(
  client: Client,
  comparison: Comparison,
  show: (difference: Difference) => void | Promise<void>,
): Promise<Plan> {
  const compared: Compared = { revision: 0, kept: new Map() };
  let changes: Change[] = [];
  const ofShapes: Difference[] = [];
  const texts = new Map<string, readonly [string, string]>();
  for await (const difference of differencesOf(client, comparison, compared)) {
    const change = changeOf(difference);
    changes.push(change);
    if (isOfShape(change)) ofShapes.push(difference);
    else await show(difference);
    const { current, target } = difference;
    if (current && target && Math.max(current.valueBytes.length, change.bytes) <= scalarBytesMax)
      texts.set(textOf(change.key) ?? '', [
        textOf(current.valueBytes) ?? '',
        textOf(target.value) ?? '',
      ]);
  }
  const retyped =
    (await comparison.retypedBy?.(client, { changes, ofShapes, texts }, compared)) ?? [];
  if (comparison.ignoresOrder && retyped.length === 0 && ofShapes.length === changes.length)
    changes = [];
  return {
    ...compared,
    comparison,
    changes,
    retyped,
    transactions: await transactionsFor(client, changes),
  };
}

/** Returns for example "2 keys to add, 1 to delete". */
export function summary({ changes, retyped }: Pick<Plan, 'changes' | 'retyped'>): string {
  const ofValues = changes.filter((change) => !isOfShape(change));
  const parts = (['add', 'change', 'delete'] as const).flatMap((type) => {
    const count =
      ofValues.filter((change) => change.type === type).length +
      (type === 'change' ? retyped.filter(({ keepsText }) => keepsText).length : 0);
    return count === 0 ? [] : [{ type, count }];
  });
  if (parts.length === 0) return 'only the order or the form of names changes';
  return parts
    .map(
      ({ type, count }, at) => `${count}${at > 0 ? '' : count === 1 ? ' key' : ' keys'} to ${type}`,
    )
    .join(', ');
}
