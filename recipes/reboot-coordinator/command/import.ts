import { type ImportOutcome, Operator } from '@lockstep/reboot-coordinator';
import type { ImportedHolder } from '@lockstep/reboot-coordinator/node';
import {
  type GroupElsewhere,
  type OtherCoordinator,
  readSlotsElsewhere,
} from '@lockstep/reboot-coordinator/policy';
import { json, refuseTable } from '../../../cli/src/output/format.ts';
import { printableText } from '../../../cli/src/output/printable.ts';
import { withClient } from '../../../cli/src/shell/client.ts';
import type { Context } from '../../../cli/src/shell/context.ts';
import { exitCodes, UsageError } from '../../../cli/src/shell/failure.ts';
import { readGivenFile } from '../../../cli/src/shell/given-file.ts';
import { ourName } from '../../../cli/src/shell/identity.ts';
import { print } from '../../../cli/src/shell/io.ts';
import { orUsageError } from './policy-options.ts';

export interface ImportOptions {
  readonly apply?: boolean;
  readonly group?: string;
  /** Entries of the form `THERE=HERE`. */
  readonly groupMap?: readonly string[];
}

interface Plan {
  readonly group: GroupElsewhere;
  readonly holders: readonly ImportedHolder[];
}

export async function importSlots(
  context: Context,
  from: OtherCoordinator,
  file: string,
  options: ImportOptions,
): Promise<number> {
  refuseTable(context, 'reboot import');
  const text = `${await readGivenFile(file)}`;
  const names = namesOf(options.groupMap ?? []);
  const { group, apply = false } = options;
  const given = group === undefined ? { names } : { names, group };
  const groups = orUsageError(() => readSlotsElsewhere(from, text, given));
  const { importedHolder } = await import('@lockstep/reboot-coordinator/node');
  const results = await withClient(context, async (client) => {
    const operator = new Operator(client, { by: ourName() });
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
  const { io, output } = context;
  if (output === 'json') {
    const values = results.map(({ plan, outcome }) => ({
      group: plan.group.group,
      source: plan.group.source,
      max: plan.group.max,
      holders: plan.holders,
      ...outcome,
    }));
    await print(io, json({ from, applied: apply, groups: values }));
    return exitCodes.ok;
  }
  const lines = results.flatMap(({ plan, outcome }) => linesOf(plan, outcome));
  const end = apply ? 'done' : 'nothing was written: --apply does it';
  await print(io, `${[...lines, end].join('\n')}\n`);
  return exitCodes.ok;
}

function namesOf(given: readonly string[]): ReadonlyMap<string, string> {
  return new Map(
    given.map((one) => {
      const [, there = '', here] = /^(.*)=([^=]+)$/.exec(one) ?? [];
      if (here !== undefined) return [there, here] as const;
      throw new UsageError(
        `--group-map is "${one}"; it must be THERE=HERE, for example old.web=web, or =web for the group without a name`,
      );
    }),
  );
}

function linesOf({ group, holders }: Plan, outcome: ImportOutcome): string[] {
  const { max, source } = group;
  const { isDeclared, isPaused, imported } = outcome;
  const from = source === group.group ? '' : ` (there "${printableText(source)}")`;
  const limit = isDeclared
    ? `declared with limit ${Math.max(1, max)}`
    : 'declared already, and kept';
  const frozen = isPaused ? `, and paused, since its limit there is ${max}` : '';
  return [
    `${printableText(group.group)}${from}: ${limit}${frozen}`,
    ...(holders.length === 0 ? ['  nobody holds a slot'] : []),
    ...holders.map(({ id, was }) => {
      const as = was === undefined ? '' : ` (machine id ${printableText(was)})`;
      const what = imported.includes(id)
        ? 'holds a slot, rebooting'
        : 'has a record already, which is kept';
      return `  ${printableText(id)}${as}: ${what}`;
    }),
  ];
}
