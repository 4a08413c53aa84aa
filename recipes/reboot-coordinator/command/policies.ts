import { type Client, DeniedError } from '@lockstep/client';
import {
  type FleetPolicy,
  type GroupPolicy,
  Operator,
  type PolicyPreview,
} from '@lockstep/reboot-coordinator';
import {
  durationOption,
  fleetSettings,
  groupSettings,
  type Setting,
  settingLines,
  unknownGroupText,
} from '@lockstep/reboot-coordinator/description';
import {
  parseWindow,
  policyDefaults,
  Schedule,
  summerTimeWarning,
} from '@lockstep/reboot-coordinator/policy';
import { json, refuseTable } from '../../../cli/src/output/format.ts';
import { printableText } from '../../../cli/src/output/printable.ts';
import { table } from '../../../cli/src/output/table.ts';
import { withClient } from '../../../cli/src/shell/client.ts';
import type { Context } from '../../../cli/src/shell/context.ts';
import { exitCodes } from '../../../cli/src/shell/failure.ts';
import { ourName } from '../../../cli/src/shell/identity.ts';
import { print, warn } from '../../../cli/src/shell/io.ts';
import { lengthOf, type ReasonOption } from './orders.ts';
import { agreed, previewLines, warnHowToTakeBack, warnIfUnconfirmed } from './policy-effects.ts';
import { fleetChange, groupChange } from './policy-options.ts';
import type { SettingOptions } from './setting-options.ts';

/** Options of the commands that change a policy, besides the settings. */
interface ChangeOptions {
  readonly yes?: boolean;
  readonly dryRun?: boolean;
}

export async function groupsSet(
  context: Context,
  name: string,
  options: SettingOptions & ChangeOptions,
): Promise<number> {
  refuseTable(context, 'reboot groups set');
  const change = await groupChange(options);
  return withClient(context, async (client) => {
    const operator = operatorOf(client);
    const preview = await previewed(context, operator.previewGroup(name, change));
    const show = (policy: GroupPolicy): string => groupText(name, policy);
    if (options.dryRun === true) return showPreview(context, preview, { show, group: name });
    const { yes } = options;
    const how = preview && (await agreed(context.io, preview, { yes, group: name }));
    if (preview !== undefined && how === undefined) return exitCodes.refused;
    const policy = await operator.setGroup(name, change, how);
    const { io, output } = context;
    await print(io, output === 'json' ? json(groupValue(name, policy)) : show(policy));
    if (preview !== undefined) warnIfUnconfirmed(io, policy, { preview, group: name });
    if (preview !== undefined && preview.raises.length > 0) warnHowToTakeBack(io, policy, name);
    warnOfZones(context, policy);
    warnIfNeverOpen(context, `the group ${name}`, [await operator.fleetPolicy(), policy]);
    return exitCodes.ok;
  });
}

/** Returns undefined if the user may change policies, but not read the hosts. */
async function previewed<Policy extends object>(
  { io }: Context,
  preview: Promise<PolicyPreview<Policy>>,
): Promise<PolicyPreview<Policy> | undefined> {
  return preview.catch((error: unknown) => {
    if (!(error instanceof DeniedError)) throw error;
    warn(io, 'this user may not read the hosts, so the change is not compared with the fleet');
    return undefined;
  });
}

async function showPreview<Policy extends object>(
  { io, output }: Context,
  preview: PolicyPreview<Policy> | undefined,
  { show, group }: { readonly show: (policy: Policy) => string; readonly group?: string },
): Promise<number> {
  if (preview === undefined) throw new Error('--dry-run needs the right to read the hosts');
  const { policy, raises, next } = preview;
  const lines = previewLines(preview, group).map((line) => `${line}\n`);
  await print(
    io,
    output === 'json' ? json({ policy, raises, next }) : show(policy) + lines.join(''),
  );
  return exitCodes.ok;
}

export async function groupsOpen(
  context: Context,
  name: string,
  options: ReasonOption & { readonly for?: string },
): Promise<number> {
  refuseTable(context, 'reboot groups open');
  const { reason = '', for: length = durationOption(policyDefaults.ignoresWindowsForMs) } = options;
  const time = lengthOf(length);
  await withClient(context, (client) => operatorOf(client).openGroup(name, reason, time));
  const { io, output } = context;
  const line = `hosts of the group ${name} may reboot outside of the windows for ${length}\n`;
  await print(io, output === 'json' ? json({ opened: name, ...time }) : line);
  return exitCodes.ok;
}

export async function groupsClose(context: Context, name: string): Promise<number> {
  refuseTable(context, 'reboot groups close');
  await withClient(context, (client) => operatorOf(client).closeGroup(name));
  const { io, output } = context;
  const line = `the windows of the group ${name} apply again\n`;
  await print(io, output === 'json' ? json({ closed: name }) : line);
  return exitCodes.ok;
}

export async function groupsGet(context: Context, name: string | undefined): Promise<number> {
  const groups = await withClient(context, (client) => operatorOf(client).groups());
  const { io, output } = context;
  const shown = [...groups].filter(([one]) => name === undefined || one === name);
  if (name !== undefined && shown.length === 0) {
    throw new Error(unknownGroupText(name, [...groups.keys()]));
  }
  if (output === 'json') {
    const values = shown.map(([name, policy]) => groupValue(name, policy));
    await print(io, json(name === undefined ? values : values[0]));
  } else if (output === 'table') {
    const head = ['group', ...groupSettings({ limit: { count: 1 } }).map(([name]) => name)];
    const rows = shown.map(([name, policy]) => [
      printableText(name),
      ...groupSettings(policy).map(([, value]) => printableText(value)),
    ]);
    await print(io, await table(io, head, rows));
  } else if (shown.length === 0) {
    await print(io, 'no group is declared: lockstep reboot groups set web --limit 1\n');
  } else {
    await print(io, shown.map(([name, policy]) => groupText(name, policy)).join('\n'));
  }
  return exitCodes.ok;
}

export async function groupsRemove(
  context: Context,
  name: string,
  { reason }: ReasonOption,
): Promise<number> {
  refuseTable(context, 'reboot groups remove');
  await withClient(context, (client) => operatorOf(client).removeGroup(name, reason));
  const { io, output } = context;
  await print(io, output === 'json' ? json({ removed: name }) : `the group ${name} is removed\n`);
  return exitCodes.ok;
}

export async function fleetSet(
  context: Context,
  options: SettingOptions & ChangeOptions,
): Promise<number> {
  refuseTable(context, 'reboot fleet set');
  const change = await fleetChange(options);
  return withClient(context, async (client) => {
    const operator = operatorOf(client);
    const preview = await previewed(context, operator.previewFleet(change));
    if (options.dryRun === true) return showPreview(context, preview, { show: fleetText });
    const how = preview && (await agreed(context.io, preview, { yes: options.yes }));
    if (preview !== undefined && how === undefined) return exitCodes.refused;
    const policy = await operator.setFleet(change, how);
    const { io, output } = context;
    await print(io, output === 'json' ? json(policy) : fleetText(policy));
    if (preview !== undefined && preview.raises.length > 0) warnHowToTakeBack(io, policy);
    warnOfZones(context, policy);
    warnIfNeverOpen(context, 'the fleet', [policy]);
    return exitCodes.ok;
  });
}

export async function fleetGet(context: Context): Promise<number> {
  const policy = await withClient(context, (client) => operatorOf(client).fleetPolicy());
  const { io, output } = context;
  if (output === 'json') await print(io, json(policy));
  else if (output === 'table')
    await print(
      io,
      await table(
        io,
        ['setting', 'value'],
        fleetSettings(policy).map((row) => row.map(printableText)),
      ),
    );
  else await print(io, fleetText(policy));
  return exitCodes.ok;
}

function operatorOf(client: Client): Operator {
  return new Operator(client, { by: ourName() });
}

/** Scripts compare this with the settings that they have given. */
function groupValue(name: string, { unconfirmedCount: _, ...policy }: GroupPolicy): object {
  return { name, ...policy };
}

function groupText(name: string, policy: GroupPolicy): string {
  return settingsText(name, groupSettings(policy));
}

function fleetText(policy: FleetPolicy): string {
  return settingsText('the fleet', fleetSettings(policy));
}

function settingsText(title: string, settings: readonly Setting[]): string {
  return `${settingLines(title, settings).map(printableText).join('\n')}\n`;
}

function warnOfZones(
  { io }: Context,
  { timeZone, windows = [], blackouts = [] }: FleetPolicy,
): void {
  const own = [...windows, ...blackouts].map((text) => parseWindow(text).timeZone);
  for (const zone of new Set([timeZone, ...own])) {
    const warning = zone === undefined ? undefined : summerTimeWarning(zone);
    if (warning !== undefined) warn(io, warning);
  }
}

/** Windows may all be covered by blackouts, or be in the past. */
function warnIfNeverOpen(
  { io }: Context,
  what: string,
  calendars: readonly (FleetPolicy | GroupPolicy)[],
): void {
  const schedule = Schedule.composed(calendars.map((one) => Schedule.of(one)));
  if (schedule.neverOpens(Date.now())) {
    warn(
      io,
      `no host of ${what} will ever reboot: blackouts cover all windows, or the windows are in the past`,
    );
  }
}
