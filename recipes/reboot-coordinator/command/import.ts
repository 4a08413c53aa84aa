import type { ImportOutcome } from '@lockstep/reboot-coordinator';
import type { ImportedHolder } from '@lockstep/reboot-coordinator/node';
import type { GroupElsewhere } from '@lockstep/reboot-coordinator/policy';
import { printableText } from '../../../cli/src/output/printable.ts';
import { repeated } from '../../../cli/src/shell/arguments.ts';
import { UsageError } from '../../../cli/src/shell/failure.ts';
import { readGivenFile } from '../../../cli/src/shell/given-file.ts';
import { verb } from '../../../cli/src/shell/verb.ts';
import { withOperator } from './operator.ts';
import { orUsageError } from './option-values.ts';

interface Plan {
  readonly group: GroupElsewhere;
  readonly holders: readonly ImportedHolder[];
}

export const importVerb = verb({
  usage: 'import <from> <file>',
  summary: 'import the groups and slots of locksmith or airlock',
  description:
    'Prints the groups and slot holders that another coordinator has stored in etcd. With ' +
    '--apply, declares the groups, and lets holders keep their slots until they report ' +
    'steady state. Existing groups and hosts are not changed.',
  operands: {
    from: { help: 'other coordinator', choices: ['locksmith', 'airlock'] },
    file: { help: 'JSON exported from etcd' },
  },
  options: {
    '--apply': 'import the groups and holders',
    '--group <name>': 'group name for a file with a single semaphore',
    '--group-map <map>': {
      help: 'THERE=HERE: renames a group; can be repeated',
      collect: repeated,
    },
  },
  help: `
FILE is the JSON of one semaphore, or an export of several: an object of keys and values, nodes of
etcd v2, or the output of "etcdctl get --prefix ... -w json". To name the unnamed group, use =NAME.
locksmith identifies hosts by machine id, which is converted to the id that FleetLock clients and
agents use. A group with a limit of 0 or less is imported as paused.`,
  examples: `
echo '{"semaphore":1,"max":2,"holders":["1c09ca98649c4c7abc779cd04c96812e"]}' > web.json
lockstep reboot import locksmith web.json --group web
lockstep reboot import locksmith web.json --group web --apply`,
  async run(context, { from, file, group, groupMap = [], apply = false }) {
    const { readSlotsElsewhere } = await import('@lockstep/reboot-coordinator/policy');
    const text = `${await readGivenFile(file)}`;
    const names = namesOf(groupMap);
    const given = group === undefined ? { names } : { names, group };
    const groups = orUsageError(() => readSlotsElsewhere(from, text, given));
    const { importedHolder } = await import('@lockstep/reboot-coordinator/node');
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
    const end = apply ? 'done' : 'nothing was written: --apply does it';
    return { json: { from, applied: apply, groups: values }, text: [...lines, end] };
  },
});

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
