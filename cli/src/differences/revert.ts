import { StoredKeys, type StoredPair } from '@lockstep/editing';
import { printable } from '../output/printable.ts';
import { wholeNumber } from '../shell/arguments.ts';
import type { Context } from '../shell/context.ts';
import { UsageError } from '../shell/failure.ts';
import { warn } from '../shell/io.ts';
import { type ApplyOptions, apply, checkApplyOptions, shellWord } from './apply.ts';
import { revisionAt } from './history.ts';
import { pastTime } from './moment.ts';

export interface RevertOptions extends ApplyOptions {
  readonly rev?: string;
  readonly at?: string;
  readonly exact?: boolean;
}

export async function revert(
  context: Context,
  prefix: string,
  options: RevertOptions,
): Promise<number> {
  checkApplyOptions(context, 'revert', options);
  const { rev, at } = options;
  if ((rev === undefined) === (at === undefined)) {
    throw new UsageError('set either --rev or --at');
  }
  const given = wholeNumber(rev, '--rev', 1);
  const time = at === undefined ? undefined : pastTime(at, '--at', new Date());
  const { exact = false } = options;
  const selector = exact ? { key: prefix } : { prefix };
  return apply<StoredPair>(context, options, async (client) => ({
    selectors: [selector],
    revertOperands: [shellWord(prefix) + (exact ? ' --exact' : '')],
    target: new StoredKeys(client, {
      selector,
      revision: time === undefined ? given : await revisionAt(client, selector, time),
    }),
    includes: ({ type, target }) => {
      if (type !== 'add' || target.lease === '0') return true;
      // Without its lease, the key of a process that has ended would stay for ever.
      warn(context.io, `skipped ${printable(target.key)}, which had the lease ${target.lease}`);
      return false;
    },
  }));
}
