import { folderPrefix } from '@lockstep/client/internal';
import { overlap } from '@lockstep/editing';
import { copyComparison } from '@lockstep/editing/moves';
import type { Context } from '../shell/context.ts';
import { UsageError } from '../shell/failure.ts';
import { type ApplyOptions, apply, checkApplyOptions } from './apply.ts';

export interface CopyOptions extends ApplyOptions {
  readonly exact?: boolean;
  readonly delete?: boolean;
}

/** `copy FROM TO` and `rename FROM TO`, which deletes the keys below FROM in addition. */
export async function copy(
  context: Context,
  name: 'copy' | 'rename',
  operands: { readonly from: string; readonly to: string },
  options: CopyOptions,
): Promise<number> {
  checkApplyOptions(context, name, options);
  const { exact = false, delete: deletes = false } = options;
  const [from, to] = [operands.from, operands.to].map((one) => (exact ? one : folderPrefix(one)));
  if (from === undefined || to === undefined || overlap(from, to, exact)) {
    throw new UsageError(`"${operands.from}" and "${operands.to}" select the same keys`);
  }
  const request = { from, to, exact, renames: name === 'rename', deletes };
  return apply(context, options, (client, note) => copyComparison(client, { ...request, note }));
}
