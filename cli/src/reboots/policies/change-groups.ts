import type { GroupPolicy, Operator } from '@lockstep/reboot-coordinator';
import { type Context, UsageError } from '../../framework/index.ts';
import { withOperator } from '../with-operator.ts';

export interface Selection {
  readonly name: string | undefined;
  readonly all: boolean | undefined;
  /** The groups that `--all` applies to. Default: every declared one. */
  readonly includes?: (policy: GroupPolicy) => boolean;
}

/**
 * Applies a change to one group or to all, and returns their names.
 * @param after runs once all groups have been changed.
 */
export function changeGroups(
  context: Context,
  { name, all = false, includes = () => true }: Selection,
  change: (operator: Operator, name: string) => Promise<void>,
  after?: (operator: Operator, names: readonly string[]) => Promise<void>,
): Promise<string[]> {
  if (all === (name !== undefined)) throw new UsageError('specify either a group or --all');
  return withOperator(context, async (operator) => {
    const names =
      name === undefined
        ? [...(await operator.groups())].flatMap(([one, policy]) => (includes(policy) ? one : []))
        : [name];
    if (names.length === 0) throw new Error('there is no group that this applies to');
    for (const one of names) await change(operator, one);
    await after?.(operator, names);
    return names;
  });
}
