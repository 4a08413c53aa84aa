import type { Operator, Scope } from '@lockstep/reboot-coordinator';
import {
  durationOption,
  failingCheckOf,
  operatorRequestText,
  remainingWaits,
} from '@lockstep/reboot-coordinator/internal/description';
import type { HostStatus, OperatorRequest } from '@lockstep/reboot-coordinator/internal/policy';
import {
  type Answer,
  askYesNo,
  type Context,
  defineCommand,
  type OptionsOf,
  pluralize,
  printableText,
  repeated,
  UsageError,
  warn,
} from '../framework/index.ts';
import { parseForOption, singleValue } from './option-values.ts';
import { warnAfterResume, warnOfOtherPauses } from './resume-warnings.ts';
import { withOperator } from './with-operator.ts';

const targetOptions = {
  '--host <host>': { help: 'a host, by ID or name', collect: singleValue },
  '--label <label>': {
    help: 'all hosts that currently have this label; can be repeated',
    collect: repeated,
  },
  '--group <name>': { help: 'a group', collect: singleValue },
  '--os-version <version>': {
    help: 'reboots into this version, in all groups',
    collect: singleValue,
  },
  '--all': 'the whole fleet',
  '--reason <text>': 'reason, shown by "status" and "history"',
};

export const operatorCommands = [
  defineCommand({
    usage: 'pause',
    summary: 'pause reboots for a host, group, version or the fleet',
    place: 'first',
    description:
      'Stops granting slots to a host, a group, all hosts that would reboot into an OS ' +
      'version, or the whole fleet until you run "resume". Hosts that hold a slot but have ' +
      'not gone down yet release it. Reboots already in progress continue.',
    options: {
      '--for <duration>': 'resume automatically after this long, such as 8h or 14d',
      ...targetOptions,
    },
    examples: `
lockstep reboot pause --group web --reason 'the sale is on' --for 14d
lockstep reboot pause --os-version 6.1.0-32-amd64 --reason 'breaks the RAID driver'
lockstep reboot pause --all`,
    parse: (options) => ({ ...options, time: parseForOption(options.for) }),
    run(context, { for: length, time, ...target }) {
      const paused = length === undefined ? 'is paused' : `is paused for ${length}`;
      const onLonger = (earlier: OperatorRequest): void =>
        warn(
          context.io,
          `an existing, longer pause by ${printableText(operatorRequestText(earlier))} remains in effect; to shorten it, resume first`,
        );
      return sendToTarget(context, target, {
        action: 'pause',
        send: async (operator, scope, reason) => {
          await operator.pause(scope, reason, { ...time, onLonger });
          if (target.osVersion !== undefined) await warnOfUnpausedHosts(context, operator);
        },
        done: `${paused}; hosts that have not gone down yet will release their slots`,
      });
    },
  }),
  defineCommand({
    usage: 'resume',
    summary: 'resume paused, halted or blocked reboots',
    place: 'first',
    description:
      'For a group or the fleet, lifts the pause if there is one; otherwise, restarts halted ' +
      'rollouts and resets their failure counts. For an OS version, lifts the pause and ' +
      'unblocks the version. For a host, lifts its pause and quarantine and ' +
      'cancels a reboot requested with "now". A paused host keeps a request made for its ' +
      'whole group.',
    options: targetOptions,
    examples: `
lockstep reboot resume --group web
lockstep reboot resume --all --reason 'the image is fixed'`,
    run: (context, target) =>
      sendToTarget(context, target, {
        action: 'resume',
        send: async (operator, scope, reason) => {
          if (scope !== 'fleet' && !('group' in scope)) return operator.resume(scope, reason);
          // The status is only needed for warnings, and the user may lack permission to read it.
          const status = () => operator.reader.status().catch(() => undefined);
          const before = scope === 'fleet' ? await status() : undefined;
          await operator.resume(scope, reason);
          warnAfterResume(context.io, scope, { before, after: await status() });
        },
        onLabeled: (hosts) => warnOfOtherPauses(context.io, hosts),
        done: 'is resumed',
      }),
  }),
  defineCommand({
    usage: 'now [host]',
    summary: 'reboot a host next, or every host in a group once',
    place: 'first',
    description:
      'Reboots a host ahead of the rest of its group, even if it does not need a reboot. ' +
      'Limits, windows, pauses and checks still apply, with one exception: a host that is ' +
      'already failing its checks reboots even while other hosts are down, so make sure that ' +
      'it is not serving traffic.',
    options: {
      '--group <name>': {
        help: 'reboot every host in this group once, as in a rollout, instead of a single host',
        collect: singleValue,
      },
      '--reason <text>': 'reason to record in the history',
      '--ignore-windows':
        'allow the reboot outside maintenance windows and during blackouts; requires --reason',
      '--for <duration>':
        'cancel the request if the host has no slot after this long (default: 1h with --ignore-windows, otherwise never)',
    },
    examples: `
lockstep reboot now web-1 --reason 'a new kernel'
lockstep reboot now web-1 --reason 'CVE-2027-1234' --ignore-windows`,
    parse({ host, group, reason = '', for: length, ignoreWindows = false }) {
      const manualReboot = { reason, length, ignoresWindows: ignoreWindows };
      if (host === undefined) {
        if (group === undefined) throw new UsageError('missing host; specify a host or --group');
        return { group, manualReboot };
      }
      if (group !== undefined) throw new UsageError('a host and --group cannot be used together');
      if (ignoreWindows && reason.trim() === '') {
        throw new UsageError(
          '--ignore-windows requires --reason, which is recorded in the history',
        );
      }
      return { host, manualReboot, time: parseForOption(length) };
    },
    run: (context, { host, group, manualReboot, time }) =>
      host === undefined
        ? rebootGroupNow(context, group, manualReboot)
        : rebootHostNow(context, host, manualReboot, time),
  }),
  defineCommand({
    usage: 'release <host>',
    summary: 'release a slot on behalf of a stuck host',
    description:
      "Releases a host's slot so that other hosts can reboot. Use this only if the host " +
      'cannot release the slot itself. If the host comes back, it cannot use the old slot.',
    options: { '--reason <text>': 'reason to record in the history (required)' },
    examples: `
lockstep reboot release web-1 --reason 'its board is broken'`,
    parse({ host, reason = '' }) {
      if (reason.trim() !== '') return { host, reason };
      throw new UsageError(
        'missing --reason; releasing a slot requires a reason, which is recorded in the history',
      );
    },
    run(context, { host, reason }) {
      const done = 'no longer holds a slot';
      return sendToHost(context, host, { action: 'release', reason, done }, (operator, id) =>
        operator.release(id, reason),
      );
    },
  }),
  defineCommand({
    usage: 'confirm <host>',
    summary: 'accept a rejected machine as the host',
    description:
      'Accepts a machine whose agent was rejected. This happens when a host is replaced, ' +
      'gets a new motherboard or loses its state directory; "status" shows the details. ' +
      'The host keeps its slot, queue position and any pause. From then on, the previous ' +
      'machine is treated as a clone.',
    options: {
      '--reason <text>': 'reason to record in the history',
      '--boot-id <id>': "the machine's boot ID, if several were rejected",
    },
    examples: `
# after "status" reports that another machine claims to be web-1
lockstep reboot confirm web-1 --reason 'it has a new mainboard'`,
    run: (context, { host, reason = '', bootId }) =>
      withOperator(context, async (operator) => {
        const id = await operator.idOf(host);
        const machine = await operator.confirm(id, reason, { bootId });
        const line = `${host} is now the machine with boot ID ${machine.bootId} (${machine.why}); its agent will be accepted on its next attempt`;
        return {
          json: { order: 'confirm', host: id, bootId: machine.bootId, why: machine.why, reason },
          text: [printableText(line)],
        };
      }),
  }),
  defineCommand({
    usage: 'decommission <host>',
    summary: 'remove a host permanently and release its slot',
    description:
      "Removes a host's record and releases its slot. Its failures still count against its " +
      'group. Stop and disable the agent first: a running agent exits, but registers as a new ' +
      'host if it is restarted, for example by systemd. A paused host stays paused until you ' +
      'run "lockstep reboot resume --host".',
    options: { '--reason <text>': 'reason to record in the history' },
    examples: `
lockstep reboot decommission web-1 --reason 'scaled down'`,
    run(context, { host, reason = '' }) {
      const done = 'was decommissioned; its record and any slot were removed';
      return sendToHost(
        context,
        host,
        { action: 'decommission', reason, done },
        async (operator, id) => {
          const status = await operator.reader.status().catch(() => undefined);
          await operator.decommission(id, reason);
          if (status?.hosts.some((one) => one.id === id && one.via === 'agent' && one.isAlive)) {
            const remedy =
              'disable lockstep-reboot-agent.service on the host, then run this command again';
            warn(context.io, `its agent is still running, so the host will rejoin; ${remedy}`);
          }
        },
      );
    },
  }),
];

const hostsShownMax = 10;

/**
 * Lists the hosts that pausing a version doesn't affect, because they don't report their next
 * version.
 */
async function warnOfUnpausedHosts({ io }: Context, operator: Operator): Promise<void> {
  const { hosts } = await operator.reader.status();
  const names = hosts
    .filter(({ knowsTarget, request }) => {
      const hasReported = (request?.target ?? request?.targetFault) !== undefined;
      return knowsTarget !== true && !hasReported;
    })
    .map(({ id, name = id }) => name);
  if (names.length === 0) return;
  const more = names.length > hostsShownMax ? ` and ${names.length - hostsShownMax} more` : '';
  const list = printableText(names.slice(0, hostsShownMax).join(', ')) + more;
  warn(
    io,
    `this pause may not affect ${pluralize(names.length, 'host')} whose next version is unknown: ${list}; pause their groups instead, or start their agents with --target-command`,
  );
}

interface TargetRequest {
  /** The command's name, which the JSON output calls `order`. */
  readonly action: string;
  readonly send: (operator: Operator, scope: Scope, reason: string) => Promise<void>;
  /** Called after the request with the hosts that match `--label`, in their previous state. */
  readonly onLabeled?: (hosts: readonly HostStatus[]) => void;
  readonly done: string;
}

async function sendToTarget(
  context: Context,
  options: OptionsOf<typeof targetOptions>,
  { action, send, onLabeled, done }: TargetRequest,
): Promise<Answer> {
  const { all = false, group, host, osVersion: version, label, reason = '' } = options;
  const { hostsWith, labelsOf } = await import('./labels.ts');
  const { showLabels } = await import('@lockstep/reboot-coordinator/internal/policy');
  const labels = labelsOf(label);
  const targets = [all ? true : undefined, group, host, version, labels];
  const given = targets.filter((one) => one !== undefined);
  if (given.length !== 1) {
    const fault = given.length === 0 ? 'missing target' : 'more than one target';
    throw new UsageError(
      `${fault}; specify one of --host, --label, --group, --os-version or --all`,
    );
  }
  if (labels !== undefined) {
    const hosts = await withOperator(context, async (operator) => {
      const status = await operator.reader.status();
      const found = hostsWith(status.hosts, labels);
      for (const { id } of found) await send(operator, { host: id }, reason);
      onLabeled?.(found);
      return found.map(({ id }) => id);
    });
    const title = hosts.length === 1 ? '1 host' : `each of ${hosts.length} hosts`;
    return {
      json: { order: action, hosts, reason },
      text: `${title} with ${showLabels(labels)} ${done}\n`,
    };
  }
  const scope = await withOperator(context, async (operator) => {
    let scope: Scope = 'fleet';
    if (group !== undefined) scope = { group };
    if (version !== undefined) scope = { version };
    if (host !== undefined) scope = { host: await operator.idOf(host) };
    await send(operator, scope, reason);
    return scope;
  });
  const title = scope === 'fleet' ? 'the fleet' : printableText(group ?? host ?? version ?? '');
  const value = { order: action, ...(scope === 'fleet' ? { all: true } : scope), reason };
  return { json: value, text: `${title} ${done}\n` };
}

interface ManualReboot {
  readonly reason: string;
  /** `--for` as typed. */
  readonly length: string | undefined;
  readonly ignoresWindows: boolean;
}

async function rebootGroupNow(
  context: Context,
  group: string,
  { reason, length, ignoresWindows }: ManualReboot,
): Promise<Answer> {
  const name = printableText(group);
  if (ignoresWindows) {
    throw new UsageError(
      `--ignore-windows only applies to a single host; for a group, also run: lockstep reboot groups open ${name} --reason WHY`,
    );
  }
  const time = parseForOption(length);
  const hosts = await withOperator(context, async (operator) => {
    const requested = await operator.nowInGroup(group, reason, time);
    const requestedIds = new Set(requested);
    const status = await operator.reader.status().catch(() => undefined);
    for (const host of status?.hosts ?? []) {
      if (host.group !== group || host.via !== 'agent' || requestedIds.has(host.id)) continue;
      warn(
        context.io,
        printableText(`skipped ${host.name ?? host.id} because it already holds a slot`),
      );
    }
    return requested;
  });
  const line = `${pluralize(hosts.length, 'host')} in ${name} will reboot once; limits, windows, pauses and checks still apply`;
  return { json: { order: 'now', group, hosts, reason }, text: [line] };
}

async function rebootHostNow(
  context: Context,
  host: string,
  { reason, length, ignoresWindows }: ManualReboot,
  time: ReturnType<typeof parseForOption>,
): Promise<Answer> {
  const { policyDefaults } = await import('@lockstep/reboot-coordinator/internal/policy');
  const rules = ignoresWindows ? 'limits, pauses' : 'limits, windows, pauses';
  const end = ignoresWindows
    ? (length ?? durationOption(policyDefaults.ignoresWindowsForMs))
    : length;
  const until =
    end === undefined ? '' : `; the request expires if no slot is granted within ${end}`;
  const done = `will reboot next in its group; ${rules} and checks still apply${until}`;
  return sendToHost(context, host, { action: 'now', reason, done }, async (operator, id) => {
    const status = await operator.reader.status().catch(() => undefined);
    const known = status?.hosts.find((one) => one.id === id);
    const { paused, slot } = known ?? {};
    const failingCheck = known && failingCheckOf(known);
    if (failingCheck !== undefined && slot === undefined)
      await confirmUnhealthy(context, host, failingCheck);
    await operator.now(id, reason, { ignoresWindows, ...time });
    if (paused === undefined) {
      const after = await operator.reader.status().catch(() => undefined);
      const queued = after?.hosts.find((one) => one.id === id);
      for (const { message } of queued ? remainingWaits(queued) : [])
        warn(context.io, printableText(`${host} may still have to wait because ${message}`));
      return;
    }
    const advice = `lockstep reboot resume --host ${host}, then request the reboot again`;
    warn(
      context.io,
      printableText(`${host} is paused by ${operatorRequestText(paused)}; first run ${advice}`),
    );
  });
}

/**
 * Warns about rebooting an unhealthy host, and asks for confirmation on a terminal.
 * @throws Error if the user declines.
 */
async function confirmUnhealthy({ io }: Context, host: string, why: string): Promise<void> {
  const risk = 'it will reboot even if other hosts are down or it is still serving traffic';
  warn(io, printableText(`${host} is failing a check, so ${risk}: ${why}`));
  if (io.stdin.isTTY === true && !(await askYesNo(io, 'Continue?')))
    throw new Error('no reboot was requested');
}

interface HostRequest {
  /** The command's name, which the JSON output calls `order`. */
  readonly action: string;
  readonly reason: string;
  readonly done: string;
}

async function sendToHost(
  context: Context,
  host: string,
  { action, reason, done }: HostRequest,
  send: (operator: Operator, id: string) => Promise<void>,
): Promise<Answer> {
  const id = await withOperator(context, async (operator) => {
    const id = await operator.idOf(host);
    await send(operator, id);
    return id;
  });
  return { json: { order: action, host: id, reason }, text: `${printableText(host)} ${done}\n` };
}
