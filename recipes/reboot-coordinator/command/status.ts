import type { Client } from '@lockstep/client';
import {
  type FleetStatus,
  type GroupStatus,
  type HostStatus,
  Operator,
  withCoordinator,
} from '@lockstep/reboot-coordinator';
import {
  causeText,
  downText,
  hostLines,
  hostName,
  isDown,
  openingText,
  patchLines,
  patchReport,
  reasonText,
  refusalTexts,
  roundedDuration,
  StatusChanges,
  stateText,
  unknownGroupText,
  unknownNeedText,
  utcTime,
  versionText,
} from '@lockstep/reboot-coordinator/description';
import { type Labels, showLimit } from '@lockstep/reboot-coordinator/policy';
import { coloursOf } from '../../../cli/src/output/colours.ts';
import { json, refuseTable } from '../../../cli/src/output/format.ts';
import { printableText } from '../../../cli/src/output/printable.ts';
import { Screen } from '../../../cli/src/output/screen.ts';
import { table } from '../../../cli/src/output/table.ts';
import { withClient } from '../../../cli/src/shell/client.ts';
import type { Context } from '../../../cli/src/shell/context.ts';
import { exitCodes, UsageError } from '../../../cli/src/shell/failure.ts';
import { ourName } from '../../../cli/src/shell/identity.ts';
import { type Io, print } from '../../../cli/src/shell/io.ts';
import { untilStopped } from '../../../cli/src/shell/until-stopped.ts';
import { hostsWith, labelsOf } from './labelled-hosts.ts';
import { statusLines } from './status-lines.ts';

export interface StatusOptions {
  readonly watch?: boolean;
  readonly group?: string;
  readonly label?: readonly string[];
}

interface Shown {
  readonly labels: Labels | undefined;
  readonly group: string | undefined;
  readonly host: string | undefined;
}

/** The maximum number of hosts to show for each group, unless --group selects a single one. */
const shownMax = 10;

export async function rebootStatus(
  context: Context,
  host: string | undefined,
  { watch = false, group, label }: StatusOptions,
): Promise<number> {
  if (host !== undefined && group !== undefined) {
    throw new UsageError('a host and --group cannot be used together');
  }
  if (host !== undefined && label !== undefined) {
    throw new UsageError('a host and --label cannot be used together');
  }
  const labels = labelsOf(label);
  if (watch && context.output === 'table') {
    throw new UsageError('--watch does not support --output table; use simple or json');
  }
  if (watch) {
    return untilStopped(context, async (client, signal) => {
      const operator = operatorOf(client);
      const only = host === undefined ? undefined : await operator.idOf(host, { signal });
      await watchStatus(context, operator, { group, labels, host: only }, signal);
      return exitCodes.ok;
    });
  }
  const { io, output } = context;
  const [status, only] = await withClient(context, async (client) => {
    const operator = operatorOf(client);
    const only = host === undefined ? undefined : await operator.idOf(host);
    const status = await operator.status();
    // Scripts read the JSON.
    return [output === 'json' ? status : await withCoordinator(client, status), only] as const;
  });
  const shown = { group, labels, host: only };
  if (output === 'json') await print(io, json(jsonOf(status, shown)));
  else if (output === 'table') await print(io, await statusTables(io, filtered(status, shown)));
  else await print(io, `${linesOf(context, status, shown).join('\n')}\n`);
  return exitCodes.ok;
}

export async function rebootPatched(context: Context, { group }: StatusOptions): Promise<number> {
  refuseTable(context, 'reboot patched');
  const { io, output } = context;
  const status = await withClient(context, async (client) =>
    withCoordinator(client, await operatorOf(client).status()),
  );
  const report = patchReport(filtered(status, { group, labels: undefined, host: undefined }));
  const lines = patchLines(report, group === undefined ? shownMax : Number.POSITIVE_INFINITY);
  await print(io, output === 'json' ? json(report) : `${lines.map(printableText).join('\n')}\n`);
  return report.isPatched ? exitCodes.ok : exitCodes.different;
}

function operatorOf(client: Client): Operator {
  return new Operator(client, { by: ourName() });
}

/** Redraws the status on a terminal. On other outputs, prints only changes. */
async function watchStatus(
  context: Context,
  operator: Operator,
  shown: Shown,
  signal: AbortSignal,
): Promise<void> {
  const { io, output } = context;
  const isLive = output === 'simple' && io.stdout.isTTY === true;
  const screen = isLive ? new Screen(io) : undefined;
  const changes = new StatusChanges();
  let last = '';
  try {
    for await (const status of operator.observe({ signal })) {
      if (screen !== undefined) screen.draw(linesOf(context, status, shown));
      else if (output === 'json') {
        const { at, ...value } = jsonOf(status, shown);
        const text = JSON.stringify(value);
        if (text === last) continue;
        last = text;
        await print(io, json({ at, ...value }));
      } else {
        const lines = changes.linesOf(filtered(status, shown));
        const time = utcTime(status.at);
        await print(io, lines.map((line) => `${time}  ${printableText(line)}\n`).join(''));
      }
    }
  } finally {
    screen?.close();
  }
}

function linesOf({ io }: Context, status: FleetStatus, shown: Shown): string[] {
  if (shown.host !== undefined) {
    const host = hostIn(status, shown.host);
    const group = status.groups.find(({ name }) => name === host.group);
    return hostLines(host, status.at, group?.timeZone).map(printableText);
  }
  const colours = coloursOf(io);
  const isShort = shown.group === undefined && shown.labels === undefined;
  const max = isShort ? shownMax : Number.POSITIVE_INFINITY;
  return statusLines(filtered(status, shown), { colours, shownMax: max });
}

interface OneHost {
  readonly at: number;
  readonly host: HostStatus;
  readonly group: GroupStatus | undefined;
}
type JsonStatus = FleetStatus | OneHost;

function jsonOf(status: FleetStatus, shown: Shown): JsonStatus {
  if (shown.host === undefined) return filtered(status, shown);
  const host = hostIn(status, shown.host);
  const group = status.groups.find(({ name }) => name === host.group);
  return { at: status.at, host, group };
}

/** Returns the status of the selected group or host only, with what blocks the whole fleet. */
function filtered(all: FleetStatus, { group, host, labels }: Shown): FleetStatus {
  const status = labels === undefined ? all : withLabels(all, labels);
  if (host !== undefined) {
    const one = hostIn(status, host);
    const groups = status.groups.filter(({ name }) => name === one.group);
    return { ...status, groups, hosts: [one] };
  }
  if (group === undefined) return status;
  const groups = status.groups.filter(({ name }) => name === group);
  if (groups.length === 0) {
    const names = status.groups.map(({ name }) => name);
    throw new Error(unknownGroupText(group, names));
  }
  return { ...status, groups, hosts: status.hosts.filter((one) => one.group === group) };
}

function withLabels(status: FleetStatus, labels: Labels): FleetStatus {
  const hosts = hostsWith(status.hosts, labels);
  const groups = status.groups.filter(({ name }) => hosts.some(({ group }) => group === name));
  return { ...status, groups, hosts };
}

function hostIn(status: FleetStatus, id: string): HostStatus {
  const found = status.hosts.find((one) => one.id === id);
  if (found === undefined) throw new Error(`the host ${id} no longer exists`);
  return found;
}

const groupHead = ['group', 'taken', 'slots', 'limit', 'hosts', 'waiting', 'windows', 'blocked by'];
const holderHead = ['group', 'holder', 'step', 'for', 'slot', 'version', 'reason'];
const waitHead = ['group', 'place', 'waiting', 'for', 'reason', 'why not'];
const downHead = ['group', 'down', 'why'];
const unknownHead = ['group', 'unknown', 'why'];
const refusedHead = ['group', 'refused', 'why'];

/** Returns a table of the groups, and tables of holders, waiting hosts, hosts that are down or cannot tell, and refused machines, if any. */
async function statusTables(io: Io, status: FleetStatus): Promise<string> {
  const { at, groups, hosts, blocks } = status;
  const holders = hosts.filter(({ grant }) => grant !== undefined);
  const waiting = hosts.filter(({ state }) => state === 'waiting');
  const down = hosts.filter((host) => isDown(host) && host.grant === undefined);
  const fleet = blocks.map((block) => reasonText(block, at));
  const tables: readonly (readonly [readonly string[], readonly (readonly string[])[]])[] = [
    [groupHead, groups.map((group) => groupCells(group, fleet, at))],
    [holderHead, holders.map((host) => holderCells(host, at))],
    [waitHead, waiting.map((host) => waitCells(host, at))],
    [downHead, down.map((host) => [host.group, hostName(host), downText(host, at)])],
    [unknownHead, hosts.flatMap(unknownRows)],
    [refusedHead, hosts.flatMap((host) => refusedRows(host, at))],
  ];
  const drawn: string[] = [];
  for (const [head, rows] of tables) {
    if (rows.length === 0 && head !== groupHead) continue;
    const cells = rows.map((row) => row.map(printableText));
    drawn.push(await table(io, head, cells));
  }
  return drawn.join('');
}

function groupCells(group: GroupStatus, fleet: readonly string[], at: number): string[] {
  const { name, policy, taken, slots, hosts, waiting, blocks } = group;
  const why = [...blocks.map((block) => reasonText(block, at)), ...fleet];
  if (group.heldBack !== undefined) why.push(group.heldBack);
  return [
    name,
    ...[taken, slots].map(String),
    policy === undefined ? '' : showLimit(policy.limit),
    ...[hosts, waiting].map(String),
    openingText(group, at),
    why.join('; '),
  ];
}

function holderCells(host: HostStatus, at: number): string[] {
  const { group, since, grant } = host;
  return [
    ...[group, hostName(host), stateText(host), roundedDuration(at - since), grant?.id ?? ''],
    ...[versionText(host), causeText(host)],
  ];
}

function unknownRows(host: HostStatus): string[][] {
  const text = unknownNeedText(host);
  return text === undefined ? [] : [[host.group, hostName(host), text]];
}

function refusedRows(host: HostStatus, at: number): string[][] {
  return refusalTexts(host, at).map((text) => [host.group, hostName(host), text]);
}

function waitCells(host: HostStatus, at: number): string[] {
  const { group, position = 0, since, request, whyNot = [] } = host;
  return [
    ...[group, position === 0 ? '' : String(position), hostName(host), roundedDuration(at - since)],
    request?.reason ?? '',
    whyNot.map((block) => reasonText(block, at)).join('; '),
  ];
}
