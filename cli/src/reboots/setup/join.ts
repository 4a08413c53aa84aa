/** Adds this host to a fleet. All possible checks run before any file is written. */
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, LockstepError } from '@lockstep/client';
import type { GroupPolicy, Operator } from '@lockstep/reboot-coordinator';
import {
  downText,
  isDown,
  noChecksText,
  unknownGroupText,
} from '@lockstep/reboot-coordinator/internal/description';
import {
  agentCheckOf,
  isLocalAddress,
  parseCheck,
  runCheck,
  StateDirectory,
  servedAddress,
  whyNoTrials,
} from '@lockstep/reboot-coordinator/internal/node';
import type { HostStatus } from '@lockstep/reboot-coordinator/internal/policy';
import { FleetKeys, policyDefaults } from '@lockstep/reboot-coordinator/internal/policy';
import { LinuxHost, switchTrialsOff } from '@lockstep/reboot-coordinator/node';
import {
  type Answer,
  type Context,
  isUnanswered,
  printableText,
  UsageError,
  warn,
  withClient,
} from '../../framework/index.ts';
import { HostChanges } from '../../setup/host-changes.ts';
import { contextOf } from '../../setup/store-access.ts';
import {
  agentUnit,
  isActive,
  logOf,
  type Machine,
  requireRoot,
  requireUnit,
} from '../../setup/systemd-host.ts';
import { type AgentSettings, agentSettings } from '../agent/agent-settings.ts';
import { optionWarnings } from '../agent/agent-warnings.ts';
import { serveHealthChecks } from '../agent/run-agent.ts';
import { haproxyLines } from '../haproxy-setup.ts';
import { operatorOf } from '../with-operator.ts';
import { type AgentFiles, planAgentFiles } from './agent-files.ts';
import type { Token } from './join-token.ts';
import { refuseOtherFleet } from './other-fleet.ts';
import { readToken } from './read-token.ts';

export interface JoinOptions {
  readonly token: string;
  readonly serves?: string;
  readonly healthPort?: string;
  readonly balancerDelay?: string;
  readonly install?: string;
  readonly trialBoot?: boolean;
  /** Further options of the agent. */
  readonly options: readonly string[];
}

interface JoinContext {
  readonly context: Context;
  readonly machine: Machine;
  readonly client: Client;
  readonly operator: Operator;
  readonly settings: AgentSettings;
}

/**
 * How long to wait for the `--serves` check to pass. A first-boot script may have just started the
 * service.
 */
const serviceMsMax = 10_000;
/** The time for the agent to start and register, on top of the soak period. */
const startMsMax = 90_000;
/** `join` doesn't wait out a soak period longer than this. */
const soakMsMax = 120_000;
const pollMs = 1_000;
const neverAborted = new AbortController().signal;

export async function join(
  given: Context,
  options: JoinOptions,
  machine: Machine,
): Promise<Answer> {
  const token = await readToken(given.io, options.token);
  requireRoot(machine);
  await requireUnit(machine, agentUnit);
  const words = [
    ...Object.entries({
      '--serves': options.serves,
      '--health-port': options.healthPort,
      '--balancer-delay': options.balancerDelay,
      '--install': options.install,
    }).flatMap(([flag, value]) => (value === undefined ? [] : [flag, value])),
    ...(options.trialBoot === true ? ['--trial-boot'] : []),
    ...options.options,
  ];
  const planned = await planAgentFiles(given, machine.paths, { token, words });
  const settings = await agentSettings(planned.options);
  // A host that keeps its options must be able to rejoin, for example after a restore.
  const [mistake] = words.length === 0 ? [] : optionWarnings(planned.options);
  if (mistake !== undefined) throw new UsageError(mistake);
  const context = contextOf(given, token);
  const wasActive = await isActive(machine, agentUnit);
  await checkService(settings, { triesPort: !wasActive });
  await checkPrograms(settings, given);
  return withClient(context, async (client) => {
    const joining = { context, machine, settings, client, operator: await operatorOf(client) };
    const policy = await policyOf(joining, token);
    const paths = { ...machine.paths, agentState: planned.options.stateDir };
    await refuseOtherFleet(paths, token, joining.operator);
    const wasRegistered = await checkIdentity(joining, planned.options.stateDir);
    return HostChanges.make(machine, async (changes) => {
      if (wasActive) changes.onFailure(() => machine.run('systemctl', 'restart', agentUnit));
      for (const file of planned.files) await changes.write(file);
      if (!wasActive && settings.host.trialBoot)
        changes.onFailure(() => switchTrialsOff(systemOf(given)));
      if (!wasRegistered) changes.onFailure(() => undoRegistration(joining));
      if (!wasActive)
        changes.onFailure(() => machine.run('systemctl', 'disable', '--now', agentUnit));
      await machine.run('systemctl', 'enable', agentUnit);
      const isChanged = !wasActive || changes.written.length > 0;
      const earlierLease = isChanged ? await leaseOf(joining) : undefined;
      if (isChanged) await restart(machine);
      const host = await untilUp(joining, policy, earlierLease);
      return answerOf(settings, planned, { host, policy, written: changes.written, isChanged });
    });
  });
}

/**
 * @throws Error if the URL doesn't respond or names another host, or the health check port is in
 * use.
 */
async function checkService(
  { host: options }: AgentSettings,
  { triesPort }: { readonly triesPort: boolean },
): Promise<void> {
  const { serves } = options;
  if (serves === undefined) return;
  const { host, port } = servedAddress(serves);
  if (!(await isLocalAddress(`${host}:${port}`))) {
    throw new Error(
      `--serves points to ${host}, which is not this host; use the local service's URL, not the load balancer's`,
    );
  }
  const check = parseCheck(serves);
  const context = { env: {}, timeoutMs: serviceMsMax, signal: neverAborted };
  for (const end = Date.now() + serviceMsMax; ; await sleep(pollMs)) {
    const result = await runCheck(check, context);
    if (result.isHealthy) break;
    if (Date.now() >= end)
      throw new Error(
        `${result.why}\n  start the service or fix the --serves URL; nothing was changed`,
      );
  }
  if (!triesPort) return;
  const tried = new AbortController();
  await serveHealthChecks(new LinuxHost({ ...options, install: undefined }), tried.signal).finally(
    () => tried.abort(),
  );
}

function systemOf({ io }: Context): Parameters<typeof whyNoTrials>[0] {
  return { root: '/', env: { ...io.env }, signal: neverAborted };
}

/**
 * @throws Error if the host doesn't support trial boots, or lacks the program that installs its
 * updates.
 */
async function checkPrograms({ host }: AgentSettings, context: Context): Promise<void> {
  const why = host.trialBoot ? await whyNoTrials(systemOf(context)) : undefined;
  if (why !== undefined)
    throw new Error(`--trial-boot is not supported on this host because ${why}`);
  if (host.install === 'apt' && !existsSync('/usr/bin/unattended-upgrade'))
    throw new Error(
      '--install apt requires unattended-upgrades; install it with: apt install unattended-upgrades',
    );
  if (host.install === 'dnf' && !existsSync('/usr/bin/dnf'))
    throw new Error('--install dnf requires dnf, which this host does not have');
}

/**
 * Reads the group's policy, which also tests the token.
 * @throws Error with a remedy if the token does not work.
 */
async function policyOf({ operator, settings }: JoinContext, token: Token): Promise<GroupPolicy> {
  const onUnreadable = (group: string, why: string): void => {
    if (group === settings.group) throw new Error(printableText(`${group} cannot be read: ${why}`));
  };
  const groups = await operator.groups({ onUnreadable }).catch((error: unknown) => {
    if (!(error instanceof LockstepError)) throw error;
    if (error.code === 'auth_failed') {
      throw new Error(
        'the store rejected this token, which may have been replaced; to print the current one, rerun "lockstep reboot init" on the host where it first ran',
      );
    }
    if (!isUnanswered(error)) throw error;
    throw new Error(
      `cannot reach the store at ${token.endpoints}; check that it is running and that no firewall blocks that port\n  ${error.message}`,
    );
  });
  const policy = groups.get(settings.group);
  if (policy === undefined) throw new Error(unknownGroupText(settings.group, [...groups.keys()]));
  return policy;
}

/** @returns whether the host is registered. @throws Error if another machine has its id. */
async function checkIdentity(joining: JoinContext, stateDirectory: string): Promise<boolean> {
  const known = await statusOf(joining);
  if (known === undefined) return false;
  const { credential } = await StateDirectory.inspect(stateDirectory);
  if (known.credential === undefined || known.credential === credential) return true;
  const { id, name = id } = known;
  throw new Error(
    printableText(`another machine in the fleet has the same ID as this host: ${name}`) +
      '\n  if this host is a clone of it, run: rm /etc/machine-id ' +
      '/var/lib/dbus/machine-id; systemd-machine-id-setup\n  if this ' +
      'host replaces it, run this on the host where init ran: lockstep ' +
      `reboot decommission ${printableText(id)}`,
  );
}

async function statusOf({ operator, settings }: JoinContext): Promise<HostStatus | undefined> {
  return (await operator.reader.status()).hosts.find(({ id }) => id === settings.id);
}

/** Returns the lease of the agent that counts as running on this host. */
async function leaseOf({ client, settings }: JoinContext): Promise<string | undefined> {
  return (await client.get(new FleetKeys().alive(settings.id)))?.lease;
}

/** Decommissions the host after a failed join, because it would count as down without an agent. */
async function undoRegistration(joining: JoinContext): Promise<void> {
  if ((await statusOf(joining)) === undefined) return;
  await joining.operator.decommission(joining.settings.id, 'it failed to join');
}

async function restart(machine: Machine): Promise<void> {
  await machine.run('systemctl', 'restart', agentUnit).catch(async () => {
    throw new Error(`the agent failed to start${await logOf(machine, agentUnit)}`);
  });
}

/**
 * Waits until the host is up, or until there is no point in waiting longer.
 * @param earlierLease the lease from before the agent's restart, which is ignored. The old agent
 * cannot revoke it if the token was replaced.
 * @throws Error with the reason why the host is not up.
 */
async function untilUp(
  joining: JoinContext,
  policy: GroupPolicy,
  earlierLease: string | undefined,
): Promise<HostStatus> {
  const { context, machine, settings } = joining;
  const { soakMs = policyDefaults.soakMs } = policy;
  const end = Date.now() + Math.min(soakMs, soakMsMax) + startMsMax;
  const system = new LinuxHost({ root: settings.host.root, env: { ...context.io.env } });
  let isAnnounced = false;
  for (; ; await sleep(pollMs)) {
    const isEarlier = earlierLease !== undefined && (await leaseOf(joining)) === earlierLease;
    const host = isEarlier ? undefined : await statusOf(joining);
    if (host?.isAlive === true) {
      // Don't wait for the boot to finish, because it may itself be waiting for the script that
      // runs this command.
      const isBooting = !(await system.isReady(neverAborted)).isGreen;
      const isSlow = soakMs > soakMsMax && host.whyUnhealthy === undefined;
      // Don't wait for a healthy host to be in rotation, because the load balancer may only be
      // configured after this command.
      const isOutOfRotation = host.unhealthyCause !== undefined;
      if (!isDown(host) || host.slot !== undefined || isBooting || isSlow || isOutOfRotation)
        return host;
      if (!isAnnounced && context.output === 'simple')
        warn(
          context.io,
          `the agent is running; waiting for its checks to pass for ${soakMs / 1_000} s`,
        );
      isAnnounced = true;
    }
    if (Date.now() < end) continue;
    const why = host === undefined ? 'its agent has not registered' : downText(host, Date.now());
    throw new Error(`this host is not up: ${printableText(why)}${await logOf(machine, agentUnit)}`);
  }
}

interface JoinResult {
  readonly host: HostStatus;
  readonly policy: GroupPolicy;
  readonly written: readonly string[];
  readonly isChanged: boolean;
}

async function answerOf(
  settings: AgentSettings,
  { options, replaced }: AgentFiles,
  { host, policy, written, isChanged }: JoinResult,
): Promise<Answer> {
  const { id, name, group } = settings;
  const { serves, drainCommand } = settings.host;
  const isUp = !isDown(host) && host.slot === undefined;
  const state = isUp
    ? 'is up'
    : `is not up yet (${host.slot ? `it is ${host.state}` : downText(host, Date.now())})`;
  const lines = [
    ...written.map((path) => `wrote ${path}`),
    `${name} ${state} in group ${group}${isChanged ? '' : '; nothing was changed'}`,
    ...(host.state === 'waiting' ? ['It has a pending update and is waiting for a slot.'] : []),
    ...balancerSetupLines(host, settings, policy),
  ];
  const warnings = [
    ...(replaced === undefined ? [] : [`the previous agent options were: ${replaced}`]),
    ...((serves ?? drainCommand) === undefined
      ? ['without --serves, this host will not be drained before it reboots']
      : []),
    ...(host.supervisor === undefined ? [] : [`${noChecksText(host)}`]),
    ...optionWarnings(options),
    ...(await new LinuxHost({ ...settings.host, stateDirectory: options.stateDir }).rivals()),
  ];
  return {
    json: { id, name, group, isUp, isChanged, files: written },
    text: lines.map(printableText),
    warnings,
  };
}

/** Explains what still has to be configured on the load balancer. */
function balancerSetupLines(
  { patchIssue, whyUnhealthy }: HostStatus,
  { host }: AgentSettings,
  { balancers }: GroupPolicy,
): string[] {
  if (patchIssue?.cause !== 'no-balancer') return [];
  const reason = patchIssue.why === whyUnhealthy ? [] : [`It cannot reboot yet: ${patchIssue.why}`];
  const { port } = agentCheckOf(host) ?? {};
  if (port === undefined) return reason;
  const title = `HAProxy must be able to reach port ${port} on this host, and needs these lines:`;
  return [...reason, title, ...haproxyLines(port, balancers)];
}
