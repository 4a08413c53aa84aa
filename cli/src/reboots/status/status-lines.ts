import {
  awaitedBlockedVersion,
  blockText,
  causeText,
  delayText,
  downText,
  hostName,
  hostsByGroup,
  hostWord,
  isDown,
  marksOf,
  noChecksText,
  openingText,
  ownReasons,
  patchIssueText,
  reasonText,
  refusalTexts,
  remedyText,
  roundedDuration,
  runsBlockedVersion,
  signText,
  stateText,
  versionText,
} from '@lockstep/reboot-coordinator/internal/description';
import type {
  FleetStatus,
  GroupStatus,
  HostStatus,
} from '@lockstep/reboot-coordinator/internal/policy';
import {
  doubtKinds,
  firstOf,
  type HostProblem,
  missingCanaryOf,
  problemText,
  showLimit,
} from '@lockstep/reboot-coordinator/internal/policy';
import { type Colors, pluralize, printableText } from '../../framework/index.ts';
import { incidentLines, withoutRepeats } from './incident-lines.ts';

export interface StatusView {
  readonly colors: Colors;
  /** The maximum number of waiting hosts, and of hosts that are down, to show for each group. */
  readonly shownMax: number;
}

interface Page extends StatusView {
  /** The lines that describe the incidents. They come first, and later lines refer to them. */
  readonly lead: readonly string[];
  readonly policies: readonly GroupStatus['policy'][];
}

export function statusLines(status: FleetStatus, options: StatusView): string[] {
  const byGroup = hostsByGroup(status);
  const incidents = (status.incidents ?? [])
    .filter(({ group }) => group === undefined || byGroup.has(group))
    .slice(0, options.shownMax);
  const lead = incidents.flatMap((one) => incidentLines(one, status));
  const view = { ...options, lead, policies: status.groups.map(({ policy }) => policy) };
  return [
    ...fleetLines(status, view),
    ...status.groups.flatMap((group) => [
      '',
      ...groupLines(status, group, byGroup.get(group.name) ?? [], view),
    ]),
  ];
}

/** The problems that the first line counts. */
const countedProblems: readonly (readonly [HostProblem['kind'], words: string])[] = [
  ['cannot-tell', 'with unknown patch status'],
  ['no-balancer', 'without a load balancer'],
  ['outdated', 'not patched'],
  ['no-checks', 'with no checks'],
];

function fleetLines(status: FleetStatus, { colors, lead }: Page): string[] {
  const {
    policy,
    hosts,
    groups,
    waitReasons,
    versionWaitReasons = [],
    warnings = [],
    problems = [],
    at,
  } = status;
  const holding = hosts.filter(({ slot }) => slot !== undefined).length;
  const waiting = hosts.filter(({ state }) => state === 'waiting').length;
  const down = hosts.filter(isDown).length;
  const hostsWith = (kind: HostProblem['kind']): number =>
    hosts.filter(({ problems }) => firstOf(problems, kind)).length;
  const parts = [
    pluralize(hosts.length, 'host'),
    pluralize(groups.length, 'group'),
    `${holding} holding a slot`,
    `${waiting} waiting`,
    ...(down === 0 ? [] : [colors.red(`${down} down`)]),
    ...countedProblems.flatMap(([kind, words]) => {
      const count = hostsWith(kind);
      return count === 0 ? [] : [colors.yellow(`${count} ${words}`)];
    }),
    ...(policy.limit === undefined ? [] : [`limit ${showLimit(policy.limit)}`]),
    ...(policy.zoneLimit === undefined ? [] : [`${showLimit(policy.zoneLimit)} per zone`]),
  ];
  const lines = [`${colors.bold('the fleet')}: ${parts.join(', ')}`];
  if (groups.length === 0) {
    lines.push('  no groups are declared; to set up a fleet, run: lockstep reboot init');
  }
  const undelivered = problems.filter(({ kind }) => kind === 'undelivered').map(problemText);
  // A blocked version that is not part of an incident needs no attention, so it comes last and
  // without color.
  const isDormant = ({ version }: FleetStatus['waitReasons'][number]): boolean =>
    version !== undefined &&
    !status.incidents?.some((one) => one.version === version) &&
    !isLeftByFullDisk(status, version);
  const inEffect = versionWaitReasons.filter((waitReason) => !isDormant(waitReason));
  const notes = [...undelivered, ...inEffect.map(({ message }) => message), ...warnings];
  const dormant = versionWaitReasons.filter(isDormant).map(({ version }) => version);
  return [
    ...lines,
    ...lead.map((line) => `  ${colors.red('needs action:')} ${printableText(line)}`),
    ...waitReasonLines(waitReasons, hosts, at, { colors, lead }),
    ...notes
      .filter((note) => !lead.includes(note))
      .map((note) => colors.yellow(printableText(`  ${note}`))),
    ...(dormant.length === 0
      ? []
      : [printableText(`  blocked, but no host is waiting for: ${dormant.join(', ')}`)]),
  ];
}

/**
 * Returns whether a host is still stuck where a full disk stopped this blocked update. Such a host
 * requests no slot, but it can only finish the installation once the block is lifted.
 */
function isLeftByFullDisk({ blockedVersions, hosts }: FleetStatus, version: string): boolean {
  const { failures = [] } = blockedVersions?.find((one) => one.version === version) ?? {};
  const full = failures.filter(({ isLocal }) => isLocal).map(({ host }) => host);
  return hosts.some(
    ({ id, patchIssue }) => patchIssue?.cause === 'half-installed' && full.includes(id),
  );
}

function groupLines(
  status: FleetStatus,
  group: GroupStatus,
  hosts: readonly HostStatus[],
  view: Page,
): string[] {
  const { colors, shownMax, lead, policies } = view;
  const { at } = status;
  const holders = hosts.filter(({ slot }) => slot !== undefined);
  const notUp = group.taken > group.slots ? group.taken - holders.length : 0;
  const parts = [
    `${group.taken} of ${group.slots} slots in use${notUp > 0 ? ` (${notUp} by hosts that are not up)` : ''}`,
    pluralize(group.hosts, 'host'),
    // A separate line describes the closed window.
    group.opening?.isOpen === false ? 'closed' : openingText(group, at),
    ...(group.isHalted ? [colors.red('halted')] : []),
    ...(firstOf(group.problems, 'stands-still')?.needsPerson
      ? [colors.red('needs attention')]
      : []),
    ...(group.paused === undefined ? [] : [colors.yellow('paused')]),
  ];
  const lines = [`${colors.bold(printableText(group.name))}: ${parts.join(', ')}`];
  if (group.heldBack !== undefined) lines.push(colors.yellow(printableText(`  ${group.heldBack}`)));
  const hints = [
    firstOf(group.problems, 'unseen-balancer'),
    // FleetLock clients report no versions, so a canary would not protect them.
    hosts.some(({ via }) => via === 'agent') && missingCanaryOf(group.name, group.policy, policies),
  ];
  for (const hint of hints) if (hint) lines.push(printableText(`  ${problemText(hint)}`));
  lines.push(...waitReasonLines(group.waitReasons, hosts, at, view));
  lines.push(...alignColumns(holders.map((host) => holderCells(host, at, lead))));
  const waiting = hosts.filter(({ state }) => state === 'waiting');
  if (waiting.length > 0 && group.waitReasons.some(({ kind }) => kind === 'window_closed')) {
    const name = printableText(group.name);
    lines.push(`  for an urgent update: lockstep reboot groups open ${name} --reason WHY`);
  }
  const shown = waiting.slice(0, shownMax);
  lines.push(...alignColumns(shown.map((host) => waitingCells(status, host, lead))));
  if (waiting.length > shown.length) {
    lines.push(`  and ${waiting.length - shown.length} more waiting: ${showMoreHint(group)}`);
  }
  // List the hosts that are down, except for slot holders and waiting hosts, which already have a
  // line.
  const isShownAbove = ({ slot, state }: HostStatus) => slot !== undefined || state === 'waiting';
  const down = hosts.filter((host) => isDown(host) && !isShownAbove(host));
  const shownDown = down.slice(0, shownMax);
  lines.push(
    ...alignColumns(
      shownDown.map((host) => {
        const notes = [downText(host, at), remedyText(host)];
        return ['down', hostName(host), withoutRepeats(notes, linesAbout(host, lead))];
      }),
      colors.red,
    ),
  );
  if (down.length > shownDown.length) {
    lines.push(`  and ${down.length - shownDown.length} more down: ${showMoreHint(group)}`);
  }
  lines.push(...refusedLines(status, group, hosts, view));
  return [
    ...lines,
    ...idleLines(
      status,
      group,
      hosts.filter((host) => !isShownAbove(host) && !isDown(host)),
      view,
    ),
  ];
}

/** Returns a line for each machine that was refused. */
function refusedLines(
  { at }: FleetStatus,
  group: GroupStatus,
  hosts: readonly HostStatus[],
  { colors, shownMax }: StatusView,
): string[] {
  const refused = hosts.filter(({ problems }) => firstOf(problems, 'clone', 'refused'));
  const rows = refused
    .slice(0, shownMax)
    .flatMap((host) => refusalTexts(host, at).map((text) => ['refused', hostName(host), text]));
  const rest = refused.length - shownMax;
  return [
    ...alignColumns(rows, colors.yellow),
    ...(rest > 0 ? [`  and ${rest} more with rejected agents: ${showMoreHint(group)}`] : []),
  ];
}

/**
 * Returns a line for each host that needs no reboot, or their number if there are more than
 * `shownMax`.
 */
function idleLines(
  status: FleetStatus,
  group: GroupStatus,
  hosts: readonly HostStatus[],
  { shownMax, lead }: Page,
): string[] {
  // Hosts that wouldn't reboot when they need to, or that run a blocked version, are listed even in
  // a large group.
  const held = hosts.filter(
    (host) =>
      host.paused ??
      firstOf(host.problems, 'quarantined', ...doubtKinds) ??
      runsBlockedVersion(host, status),
  );
  const isShort = hosts.length <= shownMax;
  const shown = isShort ? hosts : held.slice(0, shownMax);
  const rows = shown.map((host) => {
    const [above, issue] = [linesAbout(host, lead), firstOf(host.problems, ...doubtKinds)];
    const isStated = issue !== undefined && above.some((line) => line.includes(issue.why));
    const marks = marksOf(host).map(signText).join(', ');
    const notes = [
      firstOf(host.problems, 'failed')?.why,
      runsBlockedVersion(host, status) ? 'runs a blocked version' : undefined,
      marks === '' ? undefined : `${marks}: lockstep reboot resume --host ${hostWord(host)}`,
      isStated ? issue?.why : patchIssueText(host),
      noChecksText(host),
    ];
    return [host.state, hostName(host), versionText(host), withoutRepeats(notes, above)];
  });
  const rest = hosts.length - shown.length;
  const what = held.length > shown.length ? 'with no reboot request' : 'with no reboot needed';
  return [
    ...alignColumns(rows),
    ...(rest === 0
      ? []
      : [`  ${rest} ${held.length === 0 ? '' : 'more '}${what}: ${showMoreHint(group)}`]),
  ];
}

function waitReasonLines(
  reasons: FleetStatus['waitReasons'],
  hosts: readonly HostStatus[],
  at: number,
  { colors, lead }: Pick<Page, 'colors' | 'lead'>,
): string[] {
  return reasons
    .filter(({ message }) => !lead.some((line) => line.includes(message)))
    .map((reason) => colors.yellow(printableText(`  ${blockText(reason, hosts, at)}`)));
}

function showMoreHint({ name }: GroupStatus): string {
  return `lockstep reboot status --group ${printableText(name)}`;
}

function linesAbout(host: HostStatus, lead: readonly string[]): string[] {
  return lead.filter((line) => ` ${line}`.includes(` ${hostName(host)} `));
}

function holderCells(host: HostStatus, at: number, lead: readonly string[]): string[] {
  const since = `for ${roundedDuration(at - host.since)}`;
  const cause = causeText({ ...host, failure: undefined });
  const notes = [host.failure?.reason, delayText(host, at), remedyText(host), noChecksText(host)];
  const text = [cause, withoutRepeats(notes, linesAbout(host, lead))].filter(Boolean).join('; ');
  return [stateText(host), hostName(host), since, versionText(host), text];
}

function waitingCells(status: FleetStatus, host: HostStatus, lead: readonly string[]): string[] {
  const { at, versionWaitReasons = [] } = status;
  const own = ownReasons(status, host);
  const blocked = awaitedBlockedVersion(host);
  const above = [...lead, ...versionWaitReasons.map(({ message }) => message)];
  const reasons = own.filter(({ message }) => !above.some((line) => line.includes(message)));
  // Why the host itself is down belongs to its incident.
  const hasIncident = lead.some((line) => line.startsWith(`${hostName(host)} (`));
  const fresh = reasons.filter(
    ({ kind }) => !hasIncident || (kind !== 'unhealthy' && kind !== 'absent'),
  );
  const notes = fresh.map((reason) => reasonText(reason, at));
  const unhealthy = firstOf(host.problems, 'unhealthy');
  if (unhealthy !== undefined && !hasIncident) notes.unshift(unhealthy.why);
  if ((host.whyNot ?? []).length > fresh.length) notes.push('see above');
  // Until the block ends, the other reasons make no difference.
  const text = blocked === undefined ? [...new Set(notes)].join('; ') : `${blocked} is blocked`;
  const place = host.position === undefined ? '-' : `${host.position}.`;
  return [place, hostName(host), `waiting for ${roundedDuration(at - host.since)}:`, text];
}

/** Indents rows, and pads all columns except the last. */
function alignColumns(
  rows: readonly (readonly string[])[],
  colorFirst: (text: string) => string = (text) => text,
): string[] {
  const cells = rows.map((row) => row.map(printableText));
  const widths: number[] = [];
  for (const row of cells) {
    for (const [at, cell] of row.entries()) widths[at] = Math.max(widths[at] ?? 0, cell.length);
  }
  return cells.map((row) => {
    const padded = row.map((cell, at) =>
      at === row.length - 1 ? cell : cell.padEnd(widths[at] ?? 0),
    );
    const [first = '', ...rest] = padded;
    return `  ${[colorFirst(first), ...rest].join('  ')}`.trimEnd();
  });
}
