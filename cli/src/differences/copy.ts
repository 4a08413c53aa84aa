import { copyComparison, overlap, type StoredPair } from '@lockstep/editing';
import { printable } from '../output/printable.ts';
import { folderPrefix } from '../shell/arguments.ts';
import type { Context } from '../shell/context.ts';
import { UsageError } from '../shell/failure.ts';
import { warn } from '../shell/io.ts';
import { type ApplyOptions, apply, checkApplyOptions, shellWord } from './apply.ts';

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
  const leftOut = (key: Uint8Array): void =>
    warn(context.io, `left out ${printable(key)}, because its source has a lease`);
  const request = { from, to, exact, renames: name === 'rename', deletes, leftOut };
  return apply<StoredPair>(context, options, (client) => {
    const { compared, ...comparison } = copyComparison(client, request);
    const revertOperands = compared.map((one) => shellWord(one) + (exact ? ' --exact' : ''));
    return { ...comparison, revertOperands };
  });
}
