import type { Client } from '@lockstep/client';
import type { NextVersion, Obstacle, Services } from '../../agent/host.ts';
import { servedAddress } from '../../balancer/served-address.ts';
import { Operator } from '../../coordinator/operator.ts';
import { groupSettings } from '../../description/format-policy.ts';
import type { HostStatus } from '../../policy/diagnosis/status.ts';
import { documentedHost } from '../../policy/documented/convert-status.ts';
import { shownPolicy } from '../../policy/records/policy-settings.ts';
import type { HostFacts } from '../../policy/steps/registration.ts';
import { runProgram } from '../../system/shell-command.ts';
import { whyNoTrials } from '../boot/grub-settings.ts';
import { disabledUnitWarning } from '../host/agent-systemd-unit.ts';
import { findConflictingUpdaters } from '../host/conflicting-updaters.ts';
import { systemReboot } from '../host/hooks.ts';
import { agentCheckOf, type LinuxHostOptions } from '../host/host-options.ts';
import { LinuxHost } from '../host/linux-host.ts';
import { HostImage } from '../images/host-image.ts';
import {
  askAll,
  autoSources,
  type Source,
  type SourceContext,
} from '../reboot-sources/builtin-reboot-sources.ts';
import { StateDirectory } from './state-directory.ts';

export interface AgentPreviewOptions {
  readonly id: string;
  readonly group: string;
  readonly name: string;
  readonly zone?: string | undefined;
  readonly member?: string | undefined;
  readonly host: LinuxHostOptions;
  readonly stateDirectory: string;
}

/** One result of the preview: `value` for JSON output, `lines` for text. */
export interface Finding {
  readonly name: string;
  readonly value: unknown;
  readonly lines: readonly string[];
}

const neverAborted = new AbortController().signal;
const sourceMsMax = 120_000;

/**
 * Yields what an agent with these options would detect and do now. Runs the sources, checks and
 * version commands. Writes nothing to the store: an unused slot would block other hosts, and a
 * registered host counts against the limits.
 * @throws HostRefusedError when the host would be refused, or any client error.
 */
export async function* previewAgent(
  client: Client,
  options: AgentPreviewOptions,
): AsyncGenerator<Finding, void> {
  const { id, group, name, zone, member } = options;
  const { env = process.env, root = '/', sources: own } = options.host;
  const context = { root, env, signal: neverAborted, timeoutMs: sourceMsMax };
  const image = own === undefined ? await HostImage.find(context, true) : undefined;
  const used = own ?? image?.sources ?? (await autoSources(context));
  const sources = await cachedSources(used, context);
  const host = new LinuxHost({
    ...options.host,
    install: undefined,
    dryRun: true,
    // With sources of its own, the host would name kernels instead of images.
    sources: image === undefined ? sources.map(({ source }) => source) : undefined,
  });
  const [bootId, version] = [await host.bootId(), await host.version()];
  const { credential, runningPid } = await StateDirectory.inspect(options.stateDirectory);
  yield finding(
    'dry run',
    true,
    'nothing will be written, drained or rebooted, and no slot will be taken',
  );
  yield finding('host', { id, name, group }, `${name} (id ${id}), group ${group}`);
  if (runningPid !== undefined) {
    yield finding(
      'running',
      runningPid,
      `an agent is already running on this host (PID ${runningPid})`,
    );
  }
  const service = await disabledUnitWarning(context, Number(runningPid) || undefined);
  if (service !== undefined) yield finding('service', service, service);
  yield finding('boot', { bootId, version }, `${bootId}, version ${version}`);
  const needs = sources.map(({ source, need }) => ({ name: source.name, ...need }));
  yield finding('sources', needs, ...sources.map(({ line }) => line));
  const need = await host.needsReboot(neverAborted);
  const target = need.needed === 'yes' ? need.target : undefined;
  const then = target === undefined ? '' : `, and would boot into ${target}`;
  const outdated = need.needed === 'no' && need.outdated ? [`not patched: ${need.outdated}`] : [];
  yield finding('needed', need, `${need.needed}${then}`, ...outdated);
  const [next, obstacle] = [
    await host.nextVersion(neverAborted),
    await host.obstacle(neverAborted),
  ];
  yield* machineFindings(next, obstacle);
  const isLast = await host.isLast(neverAborted);
  if (options.host.lastCommand !== undefined) {
    yield finding('last', isLast, isLast ? 'it reboots after the rest of its group' : 'no');
  }
  if (member !== undefined) yield finding('member', member, `it runs cluster member ${member}`);
  if ((options.host.readyChecks ?? options.host.serves) !== undefined) {
    const ready = await host.isReady(neverAborted);
    yield finding('ready', ready, ready.isGreen ? 'passing' : `failing: ${ready.why}`);
  }
  yield* hookFindings(options.host);
  const { install, trialBoot } = options.host;
  if (install !== undefined)
    yield finding('install', install, `would check for updates every hour using ${install}`);
  if (trialBoot === true) {
    const why = await whyNoTrials(context);
    yield finding(
      'trial',
      why ?? true,
      why ? `not possible because ${why}` : 'a new kernel would get a trial boot',
    );
  }
  const conflicts = await findConflictingUpdaters({ ...context, installs: install !== undefined });
  yield finding('rivals', conflicts, ...(conflicts.length === 0 ? ['none found'] : conflicts));
  const operator = new Operator(client, { by: 'agent' });
  const whyUnhealthy = yield* policyFindings(operator, host, options);
  const facts: HostFacts = {
    id,
    group,
    via: 'agent',
    name,
    bootId,
    version,
    zone,
    member,
    credential,
  };
  // Always request a reboot, to show what it would have to wait for.
  const reason = need.needed === 'yes' ? need.reason : 'dry run';
  const wish = { reason, isLast, ...next };
  yield slotFinding(
    await operator.reader.preview({ facts, wish, obstacle, red: whyUnhealthy }),
    need.needed === 'yes',
  );
}

function* machineFindings(
  next: NextVersion,
  obstacle: Obstacle | undefined,
): Generator<Finding, void> {
  const unknown =
    next.targetFault ?? 'set --target-command, or pausing a version will not affect this host';
  yield finding('next', next, next.target ?? `unknown: ${unknown}`);
  if (obstacle !== undefined)
    yield finding('obstacle', obstacle, `reboot postponed: ${obstacle.why}`);
}

function finding(name: string, value: unknown, ...lines: readonly string[]): Finding {
  return { name, value, lines };
}

async function cachedSources(used: readonly Source[], context: SourceContext) {
  return Promise.all(
    used.map(async (source) => {
      const { name } = source;
      const need = await askAll([source], context);
      const why =
        need.needed === 'yes' ? need.reason : need.needed === 'no' ? need.unchecked : need.why;
      const line = `${name}: ${need.needed}${why ? `, ${why}` : ''}`;
      return { source: { name, ask: () => Promise.resolve(need) }, need, line };
    }),
  );
}

async function* hookFindings(host: LinuxHostOptions): AsyncGenerator<Finding, void> {
  const hooks = [
    ['drain', host.drainCommand],
    ['reboot', host.rebootCommand ?? systemReboot.join(' ')],
    ['undrain', host.undrainCommand],
  ] as const;
  if (host.serves !== undefined) {
    const ports = [agentCheckOf(host)?.port, host.healthPort].filter((port) => port !== undefined);
    const answers =
      ports.length === 0 ? '' : `respond to load balancers on port ${ports.join(' and ')} and `;
    const waits = `drain connections to port ${servedAddress(host.serves).port}`;
    yield finding('serves', host.serves, `would ${answers}${waits}`);
  }
  for (const [name, line] of hooks) {
    yield finding(
      name,
      line ?? null,
      line === undefined ? 'nothing to run' : await describeCommand(line, host),
    );
  }
}

/** Describes a command and, if it starts with a plain word, checks that the program exists. */
async function describeCommand(line: string, { env }: LinuxHostOptions): Promise<string> {
  const [, program] = /^\s*([\w./-]+)(\s|$)/.exec(line) ?? [];
  if (program === undefined) return `would run ${line}`;
  const script = 'case $0 in */*) test -x "$0" ;; *) command -v "$0" ;; esac';
  const { code } = await runProgram(['sh', '-c', script, program], { env, timeoutMs: sourceMsMax });
  return code === 0
    ? `would run ${line}`
    : `would run ${line}, which would fail: program "${program}" not found`;
}

/**
 * Yields the findings about the group's policy, its load balancers and the health checks.
 * @returns why the checks are failing, if they are.
 */
async function* policyFindings(
  operator: Operator,
  host: LinuxHost,
  { id, group, name = id, host: options }: AgentPreviewOptions,
): AsyncGenerator<Finding, string | undefined> {
  const policy = (await operator.groups()).get(group);
  const settings = policy === undefined ? [] : groupSettings(policy, group);
  const rules = settings.map(([name, value]) => `${name}: ${value}`);
  yield finding(
    'policy',
    policy ? shownPolicy(policy) : null,
    ...(rules.length === 0 ? ['not declared'] : rules),
  );
  if (policy?.balancers?.length) yield await balancerFinding(options, policy.balancers, name);
  const extra = (policy?.checks ?? []).map((check) => check.replaceAll('{id}', id));
  const checks = await host.check(extra, neverAborted);
  const hasChecks =
    extra.length + (options.checks ?? []).length > 0 || options.serves !== undefined;
  const services = await host.services(neverAborted);
  const ofChecks = checks.isGreen ? (hasChecks ? ['passing'] : []) : [`failing: ${checks.why}`];
  const lines = [...ofChecks, ...servicesLines(services)];
  const none =
    'no checks, so a broken update on this host would go unnoticed; add one with --check';
  yield finding('checks', { ...checks, services }, ...(lines.length === 0 ? [none] : lines));
  return checks.isGreen ? undefined : checks.why;
}

async function balancerFinding(
  { serves }: LinuxHostOptions,
  pages: readonly string[],
  name: string,
): Promise<Finding> {
  // Use a host without a health port, because only the running agent can respond to load balancer
  // health checks.
  const host = new LinuxHost({ serves });
  host.setBalancers(pages, name);
  const found = await host.inRotation(neverAborted);
  return finding(
    'balancer',
    found,
    found.isGreen ? 'this host is in rotation in HAProxy' : found.why,
  );
}

function servicesLines(services: Services): string[] {
  if ('fault' in services)
    return [`cannot determine which services are running: ${services.fault}`];
  if (services.names.length === 0) return [];
  return [`these services and mounts must be back after a reboot: ${services.names.join(', ')}`];
}

function slotFinding(status: HostStatus, isNeeded: boolean): Finding {
  const { whyNot = [], position, slot, state } = status;
  const shown = documentedHost(status);
  if (slot !== undefined) {
    return finding(
      'slot',
      { grant: shown.grant, state },
      `it holds slot ${slot.id} and is ${state}`,
    );
  }
  const when = isNeeded ? 'it ' : 'if it needed a reboot, it ';
  const isNext = whyNot.every(({ kind }) => kind === 'next');
  const lines = isNext
    ? [`${when}would get a slot immediately`]
    : [`${when}would wait:`, ...whyNot.map(({ message }) => message)];
  return finding('slot', { position, whyNot: shown.whyNot ?? [] }, ...lines);
}
