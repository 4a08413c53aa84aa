import { ForgottenError, revertComparison } from '@lockstep/editing';
import { wholeNumber } from '../shell/arguments.ts';
import type { Context } from '../shell/context.ts';
import { UsageError } from '../shell/failure.ts';
import { warn } from '../shell/io.ts';
import { type ApplyOptions, apply, checkApplyOptions, shellWord } from './apply.ts';
import { pastTime } from './moment.ts';

export interface RevertOptions extends ApplyOptions {
  readonly rev?: string;
  readonly at?: string;
  readonly exact?: boolean;
  readonly partial?: boolean;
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
  const moment = at === undefined ? wholeNumber(rev, '--rev', 1) : pastTime(at, '--at', new Date());
  const { exact = false, partial: isPartial = false } = options;
  const selector = exact ? { key: prefix } : { prefix };
  const note = (sentence: string): void => warn(context.io, sentence);
  try {
    return await apply(context, options, (client) => ({
      ...revertComparison(client, { selector, moment, isPartial, note }),
      revertOperands: [shellWord(prefix) + (exact ? ' --exact' : '')],
    }));
  } catch (error) {
    if (!(error instanceof ForgottenError)) throw error;
    throw new Error(`${error.message}\nTo reset the keys that it still knows, add --partial.`);
  }
}
