import type * as documented from '@lockstep/reboot-coordinator';
import type { Operator } from '@lockstep/reboot-coordinator';
import { withCoordinator } from '@lockstep/reboot-coordinator/internal';
import {
  causeText,
  downText,
  hostLines,
  hostName,
  isDown,
  openingText,
  patchIssueText,
  reasonText,
  refusalTexts,
  roundedDuration,
  StatusChanges,
  stateText,
  unknownGroupText,
  utcTime,
  versionText,
} from '@lockstep/reboot-coordinator/internal/description';
import type {
  FleetStatus,
  GroupStatus,
  HostStatus,
  Labels,
} from '@lockstep/reboot-coordinator/internal/policy';
import {
  documentedGroup,
  documentedHost,
  documentedStatus,
  showLimit,
} from '@lockstep/reboot-coordinator/internal/policy';
import {
  type Answer,
  type Context,
  colorsOf,
  exitCodes,
  printableText,
  show,
  type Table,
  untilStopped,
} from '../../framework/index.ts';
import { Screen } from '../../framework/output/alternate-screen.ts';
import { hostsWith } from '../labels.ts';
import { operatorOf, withOperator } from '../with-operator.ts';
import { statusLines } from './status-lines.ts';

interface StatusFilter {
  readonly labels: Labels | undefined;
  readonly group: string | undefined;
  readonly host: string | undefined;
}

/** The maximum number of hosts to show for each group, unless --group selects a single one. */
export const shownMax = 10;

export async function readStatus(context: Context, given: StatusFilter): Promise<Answer> {
  const [status, host] = await withOperator(context, async (operator, client) => {
    const id = given.host === undefined ? undefined : await operator.idOf(given.host);
    const status = await operator.reader.status();
    // Leave the "no coordinator" wait reason out of the JSON output, which scripts read.
    return [
      context.output === 'json' ? status : await withCoordinator(client, status),
      id,
    ] as const;
  });
  const filter = { ...given, host };
  return {
    json: () => jsonOf(status, filter),
    text: () => `${linesOf(context, status, filter).join('\n')}\n`,
    table: () => statusTables(filterStatus(status, filter)),
  };
}

export function followStatus(context: Context, given: StatusFilter): Promise<number> {
  return untilStopped(context, async (client, signal) => {
    const operator = await operatorOf(client);
    const host = given.host === undefined ? undefined : await operator.idOf(given.host, { signal });
    await watchStatus(context, operator, { ...given, host }, signal);
    return exitCodes.ok;
  });
}

/** Redraws the status on a terminal. On other outputs, prints only changes. */
async function watchStatus(
  context: Context,
  operator: Operator,
  filter: StatusFilter,
  signal: AbortSignal,
): Promise<void> {
  const { io, output } = context;
  const isLive = output === 'simple' && io.stdout.isTTY === true;
  const screen = isLive ? new Screen(io) : undefined;
  const changes = new StatusChanges();
  const changedLines = (status: FleetStatus): string[] =>
    changes
      .linesOf(filterStatus(status, filter))
      .map((line) => `${utcTime(status.at)}  ${printableText(line)}`);
  let last = '';
  const changedJson = (status: FleetStatus): object[] => {
    const { at, ...value } = jsonOf(status, filter);
    const before = last;
    last = JSON.stringify(value);
    return last === before ? [] : [{ at, ...value }];
  };
  try {
    for await (const status of operator.reader.observe({ signal })) {
      if (screen !== undefined) screen.draw(linesOf(context, status, filter));
      else
        await show(context, {
          jsonLines: () => changedJson(status),
          text: () => changedLines(status),
        });
    }
  } finally {
    screen?.close();
  }
}

function linesOf({ io }: Context, status: FleetStatus, filter: StatusFilter): string[] {
  if (filter.host !== undefined) {
    const host = findHost(status, filter.host);
    const group = status.groups.find(({ name }) => name === host.group);
    return hostLines(host, status.at, group?.timeZone).map(printableText);
  }
  const colors = colorsOf(io);
  const isShort = filter.group === undefined && filter.labels === undefined;
  const max = isShort ? shownMax : Number.POSITIVE_INFINITY;
  return statusLines(filterStatus(status, filter), { colors, shownMax: max });
}

interface OneHost {
  readonly at: number;
  readonly host: documented.HostStatus;
  readonly group: documented.GroupStatus | undefined;
}

function jsonOf(status: FleetStatus, filter: StatusFilter): documented.FleetStatus | OneHost {
  if (filter.host === undefined) return documentedStatus(filterStatus(status, filter));
  const host = findHost(status, filter.host);
  const group = status.groups.find(({ name }) => name === host.group);
  return { at: status.at, host: documentedHost(host), group: group && documentedGroup(group) };
}

/** Returns the status of the selected group or host only, plus any fleet-wide wait reasons. */
export function filterStatus(all: FleetStatus, { group, host, labels }: StatusFilter): FleetStatus {
  const status = labels === undefined ? all : withLabels(all, labels);
  if (host !== undefined) {
    const one = findHost(status, host);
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

function findHost(status: FleetStatus, id: string): HostStatus {
  const found = status.hosts.find((one) => one.id === id);
  if (found === undefined) throw new Error(`host ${id} no longer exists`);
  return found;
}

const groupHead = [
  'group',
  'taken',
  'slots',
  'limit',
  'hosts',
  'waiting',
  'windows',
  'waits because',
];
const holderHead = ['group', 'holder', 'step', 'for', 'slot', 'version', 'reason'];
const waitHead = ['group', 'place', 'waiting', 'for', 'reason', 'why not'];
const downHead = ['group', 'down', 'why'];
const unknownHead = ['group', 'unknown', 'why'];
const refusedHead = ['group', 'refused', 'why'];

/**
 * Returns a table of the groups, plus tables of any slot holders, waiting hosts, hosts that are
 * down or can't tell whether they need a reboot, and refused machines.
 */
function statusTables(status: FleetStatus): Table[] {
  const { at, groups, hosts, waitReasons } = status;
  const holders = hosts.filter(({ slot }) => slot !== undefined);
  const waiting = hosts.filter(({ state }) => state === 'waiting');
  const down = hosts.filter((host) => isDown(host) && host.slot === undefined);
  const fleet = waitReasons.map((reason) => reasonText(reason, at));
  const tables: readonly (readonly [readonly string[], readonly (readonly string[])[]])[] = [
    [groupHead, groups.map((group) => groupCells(group, fleet, at))],
    [holderHead, holders.map((host) => holderCells(host, at))],
    [waitHead, waiting.map((host) => waitCells(host, at))],
    [downHead, down.map((host) => [host.group, hostName(host), downText(host, at)])],
    [unknownHead, hosts.flatMap(unknownRows)],
    [refusedHead, hosts.flatMap((host) => refusedRows(host, at))],
  ];
  return tables
    .filter(([head, rows]) => rows.length > 0 || head === groupHead)
    .map(([head, rows]) => ({ head, rows: rows.map((row) => row.map(printableText)) }));
}

function groupCells(group: GroupStatus, fleet: readonly string[], at: number): string[] {
  const { name, policy, taken, slots, hosts, waiting, waitReasons } = group;
  const why = [...waitReasons.map((reason) => reasonText(reason, at)), ...fleet];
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
  const { group, since, slot } = host;
  return [
    group,
    hostName(host),
    stateText(host),
    roundedDuration(at - since),
    slot?.id ?? '',
    versionText(host),
    causeText(host),
  ];
}

function unknownRows(host: HostStatus): string[][] {
  const text = patchIssueText(host);
  return text === undefined ? [] : [[host.group, hostName(host), text]];
}

function refusedRows(host: HostStatus, at: number): string[][] {
  return refusalTexts(host, at).map((text) => [host.group, hostName(host), text]);
}

function waitCells(host: HostStatus, at: number): string[] {
  const { group, position = 0, since, request, whyNot = [] } = host;
  return [
    group,
    position === 0 ? '' : String(position),
    hostName(host),
    roundedDuration(at - since),
    request?.reason ?? '',
    whyNot.map((reason) => reasonText(reason, at)).join('; '),
  ];
}
