import { localTimeText } from '../policy/calendar/format-time.ts';
import { firstOf, hostProblems, problemText } from '../policy/diagnosis/host-problems.ts';
import { decodeView } from '../policy/diagnosis/host-view.ts';
import type { HostStatus } from '../policy/diagnosis/status.ts';
import { hostWord } from '../policy/fleet/host-text.ts';
import { isRun } from '../policy/records/host-phases.ts';
import { showLabels } from '../policy/records/labels.ts';
import { operatorRequestText } from '../policy/records/record-types.ts';
import {
  delayText,
  failingCheckOf,
  hostName,
  noChecksText,
  patchIssueText,
  reasonText,
  refusalTexts,
  runText,
  stateText,
  versionText,
} from './format-host.ts';
import { roundedDuration } from './format-time.ts';

/** Returns the lines of `lockstep reboot status HOST`, with times in the given time zone. */
export function hostLines(host: HostStatus, now: number, timeZone = 'UTC'): string[] {
  const { id, group, state, since, request, position, whyNot = [], slot } = host;
  const title = hostName(host) === id ? id : `${hostName(host)} (id ${id})`;
  const place = position === undefined ? '' : `, position ${position} in the queue`;
  const zone = host.zone === undefined ? '' : `, zone ${host.zone}`;
  const lines = [
    `${title}, group ${group}${zone}: ${stateText(host)} for ${roundedDuration(now - since)}${place}`,
  ];
  if (host.labels !== undefined) lines.push(`  labels ${showLabels(host.labels)}`);
  const { phase } = decodeView(host);
  if (isRun(phase)) lines.push(`  run requested: ${runText(host)}`);
  const reboot = isRun(phase) ? request?.run?.deferred : request;
  if (reboot !== undefined) lines.push(`  reboot requested: ${reboot.reason}`);
  if (versionText(host) !== '') lines.push(`  version ${versionText(host)}`);
  if (slot !== undefined) {
    const isUp = state === 'granted' || state === 'draining';
    const by =
      slot.rebootBy === undefined || !isUp || isRun(phase)
        ? ''
        : `, must start rebooting by ${localTimeText(slot.rebootBy, timeZone)}`;
    lines.push(`  has held slot ${slot.id} for ${roundedDuration(now - slot.at)}${by}`);
  }
  const noChecks = noChecksText(host);
  if (noChecks !== undefined) lines.push(`  ${noChecks}`);
  if (host.failure !== undefined) lines.push(`  failed: ${host.failure.reason}`);
  lines.push(...refusalTexts(host, now).map((text) => `  ${text}`));
  const failing = firstOf(hostProblems(decodeView(host), now), 'unhealthy');
  if (failing !== undefined && slot === undefined)
    lines.push(`  the host counts against its group's limit because ${failing.why}`);
  if (state !== 'waiting') return [...lines, ...nextStepLines(host, now)];
  const reasons = whyNot.map((reason) => `  ${reasonText(reason, now)}`);
  if (isRun(phase)) return [...lines, 'why its run has no slot:', ...reasons];
  return [...lines, 'why it is not rebooting:', ...reasons, ...manualRebootLines(host)];
}

/** Returns the commands that let a waiting host reboot sooner. */
function manualRebootLines(host: HostStatus): string[] {
  const [{ isAlive, whyNot = [] }, id] = [host, hostWord(host)];
  const lines: string[] = [];
  const isAmongDown = whyNot.some(({ kind, isLasting }) => kind.endsWith('full') && isLasting);
  if (failingCheckOf(host) !== undefined && isAlive && isAmongDown) {
    lines.push(`only if it is not serving traffic: lockstep reboot now ${id}`);
  }
  // Suggest a retry only during a retry delay. A `later` reason without an end time means that the
  // agent has just started.
  if (whyNot.some(({ kind, until }) => kind === 'later' && until !== undefined)) {
    lines.push(`to retry immediately: lockstep reboot now ${id}`);
  }
  if (whyNot.some(({ kind }) => kind === 'window_closed')) {
    lines.push(`for an urgent update: lockstep reboot now ${id} --ignore-windows --reason WHY`);
  }
  return lines;
}

function nextStepLines(host: HostStatus, now: number): string[] {
  const [{ via, paused, slot }, id] = [host, hostWord(host)];
  const problems = hostProblems(decodeView(host), now);
  const lines: string[] = [];
  if (slot === undefined) {
    const problem = firstOf(problems, 'left', 'absent', 'starting');
    if (problem?.kind === 'absent')
      lines.push(
        `${problem.why}, so it is unknown whether the host needs a reboot`,
        problem.remedy ?? '',
      );
    else if (problem !== undefined) lines.push(problemText(problem));
    else if (via !== 'agent') lines.push('its FleetLock client has not requested a slot');
    else lines.push(patchIssueText(host) ?? 'its agent reports that no reboot is needed');
  }
  if (paused !== undefined) {
    lines.push(
      `the host is paused by ${operatorRequestText(paused)}; to resume it, run: lockstep reboot resume --host ${id}`,
    );
  }
  const quarantine = firstOf(problems, 'quarantined');
  if (quarantine !== undefined) lines.push(`it is quarantined: ${problemText(quarantine)}`);
  const delay = delayText(host, now);
  if (delay !== undefined) lines.push(delay);
  const remedy = firstOf(problems, 'failed', 'overdue')?.remedy;
  if (remedy !== undefined) lines.push(`it keeps its slot until it is back in service; ${remedy}`);
  return lines;
}
