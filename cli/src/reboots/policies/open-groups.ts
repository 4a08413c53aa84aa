import type { Operator } from '@lockstep/reboot-coordinator';
import { durationOption } from '@lockstep/reboot-coordinator/internal/description';
import { type Answer, type Context, printableText, warn } from '../../framework/index.ts';
import { parseForOption } from '../option-values.ts';
import { changeGroups, type Selection } from './change-groups.ts';
import { ifDenied } from './if-denied.ts';
import { groupChange } from './parse-settings.ts';
import { shortOpeningWarning } from './period-warnings.ts';

interface OpenArguments extends Selection {
  readonly reason: string;
  readonly length: string | undefined;
  readonly canaryFor: string | undefined;
}

export async function openGroups(
  context: Context,
  { reason, length, canaryFor, ...selection }: OpenArguments,
): Promise<Answer> {
  const { canaryForMs } = await groupChange(canaryFor === undefined ? {} : { canaryFor });
  const times = { ...parseForOption(length), canaryForMs };
  const names = await changeGroups(
    context,
    selection,
    (operator, name) => operator.openGroup(name, reason, times),
    async (operator, opened) => {
      for (const text of await warningsOf(operator, opened)) warn(context.io, printableText(text));
    },
  );
  const period =
    canaryForMs === undefined
      ? ''
      : `, with a canary period of at most ${durationOption(canaryForMs)}`;
  return {
    json: { opened: selection.name ?? names, ...times },
    text: names.map((name) => `group ${name} is open for ${length}${period}`),
  };
}

/** Returns what will keep the opened groups from being updated in time. */
async function warningsOf(operator: Operator, names: readonly string[]): Promise<string[]> {
  const [policies, status] = await Promise.all([
    operator.groups(),
    operator.status().catch(ifDenied(undefined)),
  ]);
  const groups = status?.groups.filter(({ name }) => names.includes(name)) ?? [];
  const stops = [...(status?.blocks ?? []), ...groups.flatMap(({ blocks }) => blocks)].filter(
    ({ kind }) => kind === 'paused' || kind === 'breaker_open',
  );
  return [
    ...[...policies].flatMap(
      ([name, policy]) => (names.includes(name) && shortOpeningWarning(name, policy)) || [],
    ),
    ...stops.map(({ message }) => message),
  ];
}
