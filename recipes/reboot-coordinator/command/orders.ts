import { Operator, type Scope } from '@lockstep/reboot-coordinator';
import { durationOption, orderText } from '@lockstep/reboot-coordinator/description';
import { policyDefaults, showLabels } from '@lockstep/reboot-coordinator/policy';
import { counted, json, refuseTable } from '../../../cli/src/output/format.ts';
import { printableText } from '../../../cli/src/output/printable.ts';
import { durationMs } from '../../../cli/src/shell/arguments.ts';
import { withClient } from '../../../cli/src/shell/client.ts';
import type { Context } from '../../../cli/src/shell/context.ts';
import { exitCodes, UsageError } from '../../../cli/src/shell/failure.ts';
import { ourName } from '../../../cli/src/shell/identity.ts';
import { print, warn } from '../../../cli/src/shell/io.ts';
import { isAffirmed } from '../../../cli/src/shell/question.ts';
import { hostsWith, labelsOf } from './labelled-hosts.ts';

export interface TargetOptions {
  readonly all?: boolean;
  readonly group?: string;
  readonly host?: string;
  readonly osVersion?: string;
  readonly label?: readonly string[];
  readonly reason?: string;
}

export interface PauseOptions extends TargetOptions {
  readonly for?: string;
}

export interface ReasonOption {
  readonly reason?: string;
}

export interface ConfirmOptions extends ReasonOption {
  readonly bootId?: string;
}

export interface NowOptions extends ReasonOption {
  readonly for?: string;
  readonly group?: string;
  readonly ignoreWindows?: boolean;
}

export async function pause(context: Context, options: PauseOptions): Promise<number> {
  const { for: length } = options;
  const time = lengthOf(length);
  const paused = length === undefined ? 'is paused' : `is paused for ${length}`;
  return toTarget(context, 'pause', options, {
    send: (operator, scope, reason) => operator.pause(scope, reason, time),
    done: `${paused}; hosts that have not gone down yet release their slots`,
  });
}

export function lengthOf(length: string | undefined): { readonly forMs?: number } {
  if (length === undefined) return {};
  // An order for 14 s would be a mistake for 14 days.
  if (/^[\d.]+$/.test(length)) {
    throw new UsageError(`--for is ${length}; give the unit, such as ${length}h or ${length}d`);
  }
  return { forMs: durationMs(length, '--for') };
}

export async function resume(context: Context, options: TargetOptions): Promise<number> {
  return toTarget(context, 'resume', options, {
    send: (operator, scope, reason) => operator.resume(scope, reason),
    done: 'continues',
  });
}

interface TargetOrder {
  readonly send: (operator: Operator, scope: Scope, reason: string) => Promise<void>;
  readonly done: string;
}

async function toTarget(
  context: Context,
  order: string,
  options: TargetOptions,
  { send, done }: TargetOrder,
): Promise<number> {
  refuseTable(context, `reboot ${order}`);
  const { all = false, group, host, osVersion: version, label, reason = '' } = options;
  const labels = labelsOf(label);
  const targets = [all ? true : undefined, group, host, version, labels];
  const given = targets.filter((one) => one !== undefined);
  if (given.length !== 1) {
    const fault = given.length === 0 ? 'missing target' : 'more than one target';
    throw new UsageError(`${fault}; give one of --host, --label, --group, --os-version and --all`);
  }
  if (labels !== undefined) {
    const hosts = await withOperator(context, async (operator) => {
      const status = await operator.status();
      const found = hostsWith(status.hosts, labels).map(({ id }) => id);
      for (const id of found) await send(operator, { host: id }, reason);
      return found;
    });
    const title = hosts.length === 1 ? '1 host' : `each of ${hosts.length} hosts`;
    await say(context, `${title} with ${showLabels(labels)} ${done}`, { order, hosts, reason });
    return exitCodes.ok;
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
  const value = { order, ...(scope === 'fleet' ? { all: true } : scope), reason };
  await say(context, `${title} ${done}`, value);
  return exitCodes.ok;
}

export function now(
  context: Context,
  host: string | undefined,
  options: NowOptions,
): Promise<number> {
  const { group } = options;
  if (group === undefined && host !== undefined) return hostNow(context, host, options);
  if (group !== undefined && host === undefined) return groupNow(context, group, options);
  throw new UsageError(
    host === undefined
      ? 'missing host; give a host or --group'
      : 'a host and --group cannot be used together',
  );
}

async function groupNow(
  context: Context,
  group: string,
  { reason = '', for: length, ignoreWindows = false }: NowOptions,
): Promise<number> {
  refuseTable(context, 'reboot now');
  const name = printableText(group);
  if (ignoreWindows) {
    throw new UsageError(
      `--ignore-windows is for a single host; for a group, add: lockstep reboot groups open ${name} --reason WHY`,
    );
  }
  const time = lengthOf(length);
  const hosts = await withOperator(context, (operator) => operator.nowInGroup(group, reason, time));
  const line = `${counted(hosts.length, 'host')} of ${name} will reboot once; limits, windows, pauses and checks still apply`;
  await say(context, line, { order: 'now', group, hosts, reason });
  return exitCodes.ok;
}

async function hostNow(
  context: Context,
  host: string,
  { reason = '', for: length, ignoreWindows: ignoresWindows = false }: NowOptions,
): Promise<number> {
  if (ignoresWindows && reason.trim() === '') {
    throw new UsageError('--ignore-windows requires --reason, which the history records');
  }
  const time = lengthOf(length);
  const rules = ignoresWindows ? 'limits, pauses' : 'limits, windows, pauses';
  const end = ignoresWindows
    ? (length ?? durationOption(policyDefaults.ignoresWindowsForMs))
    : length;
  const until = end === undefined ? '' : `; without a slot, the order ends after ${end}`;
  const done = `is the next host of its group to reboot; ${rules} and checks still apply${until}`;
  return toHost(context, host, { order: 'now', reason, done }, async (operator, id) => {
    const status = await operator.status().catch(() => undefined);
    const { paused, unfit, grant } = status?.hosts.find((one) => one.id === id) ?? {};
    if (unfit !== undefined && grant === undefined) await agreeToRed(context, host, unfit);
    await operator.now(id, reason, { ignoresWindows, ...time });
    if (paused === undefined) return;
    const cure = `lockstep reboot resume --host ${id}, and then give this order again`;
    warn(context.io, printableText(`${host} is paused by ${orderText(paused)}; first ${cure}`));
  });
}

/** @throws Error if the user says no. */
async function agreeToRed({ io }: Context, host: string, why: string): Promise<void> {
  const risk = 'it goes although other hosts are down, too, and even if it still serves';
  warn(io, printableText(`a check of ${host} is red, so ${risk}: ${why}`));
  if (io.stdin.isTTY === true && !(await isAffirmed(io, 'Continue?')))
    throw new Error('nothing was ordered');
}

export async function release(
  context: Context,
  host: string,
  { reason = '' }: ReasonOption,
): Promise<number> {
  if (reason.trim() === '') {
    throw new UsageError('missing --reason; the history records why a slot was released');
  }
  const done = 'holds no slot any more';
  return toHost(context, host, { order: 'release', reason, done }, (operator, id) =>
    operator.release(id, reason),
  );
}

export async function decommission(
  context: Context,
  host: string,
  { reason = '' }: ReasonOption,
): Promise<number> {
  const done = 'is gone: its record and its slot are removed';
  return toHost(context, host, { order: 'decommission', reason, done }, (operator, id) =>
    operator.decommission(id, reason),
  );
}

export async function confirm(
  context: Context,
  host: string,
  { reason = '', bootId }: ConfirmOptions,
): Promise<number> {
  refuseTable(context, 'reboot confirm');
  const [id, machine] = await withOperator(context, async (operator) => {
    const id = await operator.idOf(host);
    return [id, await operator.confirm(id, reason, { bootId })] as const;
  });
  const line = `${host} is now the machine in the boot ${machine.bootId} (${machine.why}); its agent is accepted when it tries again`;
  const value = { order: 'confirm', host: id, bootId: machine.bootId, why: machine.why, reason };
  await say(context, printableText(line), value);
  return exitCodes.ok;
}

interface HostOrder {
  readonly order: string;
  readonly reason: string;
  readonly done: string;
}

async function toHost(
  context: Context,
  host: string,
  { order, reason, done }: HostOrder,
  send: (operator: Operator, id: string) => Promise<void>,
): Promise<number> {
  refuseTable(context, `reboot ${order}`);
  const id = await withOperator(context, async (operator) => {
    const id = await operator.idOf(host);
    await send(operator, id);
    return id;
  });
  await say(context, `${printableText(host)} ${done}`, { order, host: id, reason });
  return exitCodes.ok;
}

function withOperator<Result>(
  context: Context,
  use: (operator: Operator) => Promise<Result>,
): Promise<Result> {
  return withClient(context, (client) => use(new Operator(client, { by: ourName() })));
}

async function say({ io, output }: Context, line: string, value: object): Promise<void> {
  await print(io, output === 'json' ? json(value) : `${line}\n`);
}
