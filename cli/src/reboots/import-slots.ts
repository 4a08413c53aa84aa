import type { ImportOutcome } from '@lockstep/reboot-coordinator';
import type { ImportedHolder } from '@lockstep/reboot-coordinator/internal/node';
import {
  type GroupElsewhere,
  type OtherCoordinator,
  readSlotsElsewhere,
} from '@lockstep/reboot-coordinator/internal/policy';
import {
  type Answer,
  type Context,
  printableText,
  readFileArgument,
  UsageError,
} from '../framework/index.ts';
import { orUsageError } from './usage-errors.ts';
import { withOperator } from './with-operator.ts';

interface Plan {
  readonly group: GroupElsewhere;
  readonly holders: readonly ImportedHolder[];
}

/**
 * Imports another coordinator's groups and slot holders, or only previews them without `apply`.
 * @param groupMap group renames, each as `THERE=HERE`.
 */
export async function importSlots(
  context: Context,
  from: OtherCoordinator,
  file: string,
  {
    group,
    groupMap,
    apply,
  }: { group: string | undefined; groupMap: readonly string[]; apply: boolean },
): Promise<Answer> {
  const text = `${await readFileArgument(file)}`;
  const names = parseGroupMap(groupMap);
  const given = group === undefined ? { names } : { names, group };
  const groups = orUsageError(() => readSlotsElsewhere(from, text, given));
  const { importedHolder } = await import('@lockstep/reboot-coordinator/internal/node');
  const results = await withOperator(context, async (operator) => {
    const results: { readonly plan: Plan; readonly outcome: ImportOutcome }[] = [];
    for (const group of groups) {
      const holders = group.holders.map((id) => importedHolder(from, id));
      const ids = holders.map(({ id }) => ({ id }));
      const what = { group: group.group, max: group.max, holders: ids, from };
      const outcome = await (apply ? operator.importHolders(what) : operator.previewImport(what));
      results.push({ plan: { group, holders }, outcome });
    }
    return results;
  });
  const values = results.map(({ plan, outcome }) => ({
    group: plan.group.group,
    source: plan.group.source,
    max: plan.group.max,
    holders: plan.holders,
    ...outcome,
  }));
  const lines = results.flatMap(({ plan, outcome }) => linesOf(plan, outcome));
  const end = apply ? 'done' : 'nothing was written; use --apply to import';
  return { json: { from, applied: apply, groups: values }, text: [...lines, end] };
}

function parseGroupMap(given: readonly string[]): ReadonlyMap<string, string> {
  return new Map(
    given.map((one) => {
      const [, there = '', here] = /^(.*)=([^=]+)$/.exec(one) ?? [];
      if (here !== undefined) return [there, here] as const;
      throw new UsageError(
        `--group-map is "${one}"; it must be THERE=HERE, such as old.web=web, or =web for the unnamed group`,
      );
    }),
  );
}

function linesOf({ group, holders }: Plan, outcome: ImportOutcome): string[] {
  const { max, source } = group;
  const { isDeclared, isPaused, imported } = outcome;
  const from = source === group.group ? '' : ` (originally "${printableText(source)}")`;
  const limit = isDeclared
    ? `declared with limit ${Math.max(1, max)}`
    : 'already declared, left unchanged';
  const frozen = isPaused ? `, and paused because its original limit is ${max}` : '';
  return [
    `${printableText(group.group)}${from}: ${limit}${frozen}`,
    ...(holders.length === 0 ? ['  no slots are held'] : []),
    ...holders.map(({ id, was }) => {
      const as = was === undefined ? '' : ` (machine ID ${printableText(was)})`;
      const what = imported.includes(id)
        ? 'holds a slot, rebooting'
        : 'already has a record, left unchanged';
      return `  ${printableText(id)}${as}: ${what}`;
    }),
  ];
}
