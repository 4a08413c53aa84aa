import { type Client, DeniedError } from '@lockstep/client';
import { LinkedController } from '@lockstep/client/internal/base';
import { Agent, coordinate } from '@lockstep/reboot-coordinator';
import {
  findLocalMember,
  previewAgent,
  StateDirectory,
} from '@lockstep/reboot-coordinator/internal/node';
import {
  conditionCheck,
  LinuxHost,
  type LinuxHostOptions,
  Messenger,
  storeKeyCheck,
} from '@lockstep/reboot-coordinator/node';
import {
  type Answer,
  type Context,
  exitCodes,
  printableText,
  show,
  untilStopped,
  warn,
  withClient,
} from '../../framework/index.ts';
import { serveLiveness } from '../../framework/liveness.ts';
import { onReload } from '../../framework/on-reload.ts';
import { pathsBelow } from '../../host-files/paths.ts';
import { SystemdNotifications } from '../../systemd/notifications.ts';
import { closeIfUnreachable } from '../close-if-unreachable.ts';
import { deduplicateLog } from '../deduplicate-log.ts';
import { printEvent } from '../print-event.ts';
import { type AgentOptions, stateDirDefault } from './agent-options.ts';
import { type AgentSettings, agentSettings } from './agent-settings.ts';
import { optionWarnings, storeWarnings } from './agent-warnings.ts';
import { withKnownMembers } from './known-members.ts';
import { followMembers } from './save-member-addresses.ts';
import { syncTrialBoot } from './trial-boots.ts';

export async function runAgent(context: Context, options: AgentOptions): Promise<Answer | number> {
  const settings = await agentSettings(options);
  for (const warning of optionWarnings(options)) warn(context.io, warning);
  if (options.dryRun === true) return dryRun(context, settings, options);
  context.io.dropUnwritable();
  const directory = await StateDirectory.open(options.stateDir);
  // Ignore the reload signal. The client reads its certificate for each connection, so there is
  // nothing to reload.
  const forget = onReload(context.io, () => {});
  serveLiveness();
  const systemd = new SystemdNotifications(context.io);
  const ended = new AbortController();
  try {
    const endpoints = withKnownMembers(context.endpoints, directory.path);
    return await untilStopped({ ...context, endpoints }, async (client, signal) => {
      const log = (line: string): void => printEvent(context, line);
      const host = new LinuxHost({
        ...hostOptions(context, settings, { client, log }),
        stateDirectory: directory.path,
      });
      await serveHealthChecks(host, ended.signal);
      const disabled = await host.disabledService(signal);
      const warnings = [
        ...(await host.rivals(signal)),
        ...(disabled === undefined ? [] : [disabled]),
      ];
      for (const warning of warnings) warn(context.io, warning);
      const { credential } = directory;
      const stop = (): void => {
        systemd.stopping();
        void closeIfUnreachable(client);
      };
      signal.addEventListener('abort', stop, { once: true });
      systemd.ready();
      const trials = { isWanted: options.trialBoot === true, directory: directory.path };
      const change = await syncTrialBoot(context.io, trials, signal);
      if (change !== undefined) log(change);
      const parts = { client, host, settings, credential, options };
      await run(context, parts, signal).finally(() => host.leaveBalancers());
      return exitCodes.ok;
    });
  } finally {
    ended.abort();
    forget();
    await directory.close();
  }
}

/**
 * Starts listening for load balancer health checks.
 * @throws Error with a remedy if the port is unavailable.
 */
export async function serveHealthChecks(host: LinuxHost, signal: AbortSignal): Promise<void> {
  await host.answerBalancers(signal).catch((error: Error) => {
    const next = 'free up that port, or choose another with --agent-check or --health-port';
    throw new Error(`cannot listen for load balancer health checks (${error.message}); ${next}`, {
      cause: error,
    });
  });
}

async function dryRun(
  context: Context,
  settings: AgentSettings,
  options: AgentOptions,
): Promise<Answer> {
  const { io } = context;
  return withClient(context, async (client) => {
    const log = (line: string): void => warn(io, line);
    const host = hostOptions(context, settings, { client, log });
    const values: Record<string, unknown> = {};
    const { signal } = new AbortController();
    const member = settings.member ?? (await memberFinder(context, client, options)?.(signal));
    const preview = { ...settings, member, host, stateDirectory: directoryToInspect(options) };
    for await (const finding of previewAgent(client, preview)) {
      const { name, value, lines } = finding;
      values[name === 'dry run' ? 'dryRun' : name] = value;
      const text = lines.map(
        (line, at) => `${(at === 0 ? name : '').padEnd(9)}${printableText(line)}`,
      );
      await show(context, { jsonLines: [], text });
    }
    return { json: values, text: '' };
  });
}

/**
 * Returns the state directory for a dry run, preferring the installed service's. Without that
 * secret, the dry run would count as a clone of this host.
 */
function directoryToInspect({ stateDir, root = '/' }: AgentOptions): string {
  const { agentState } = pathsBelow(root);
  return stateDir === stateDirDefault && StateDirectory.hasSecret(agentState)
    ? agentState
    : stateDir;
}

/** Returns the option `findMember` of the agent. */
function memberFinder(
  { io }: Context,
  client: Client,
  { member }: AgentOptions,
): ((signal: AbortSignal) => Promise<string | undefined>) | undefined {
  if (member !== undefined) return undefined;
  let lastWarning: string | undefined;
  return async (signal) => {
    const { name, warning } = await findLocalMember(client, signal);
    if (warning !== undefined && warning !== lastWarning) warn(io, printableText(warning));
    lastWarning = warning;
    return name;
  };
}

function hostOptions(
  { io }: Context,
  { id, host }: AgentSettings,
  { client, log }: { readonly client: Client; readonly log: (line: string) => void },
): LinuxHostOptions {
  return {
    ...host,
    keyCheck: storeKeyCheck(client, id),
    env: { ...io.env },
    log: (line) => log(printableText(line)),
  };
}

interface AgentParts {
  readonly client: Client;
  readonly host: LinuxHost;
  readonly settings: AgentSettings;
  readonly credential: string;
  readonly options: AgentOptions;
}

async function run(context: Context, parts: AgentParts, signal: AbortSignal): Promise<void> {
  const { client, host, settings, credential, options } = parts;
  const onEvent = (event: string): void => printEvent(context, event);
  const { id, group, name } = settings;
  const findMember = memberFinder(context, client, options);
  const agent = new Agent(client, { ...settings, host, credential, findMember, onEvent });
  onEvent(`started on ${name} (id ${id}) in group ${group}, boot ${await host.bootId()}`);
  const over = new LinkedController(signal);
  const until = over.signal;
  // If the agent or the coordinator fails, stop both, so that the service manager restarts them.
  const tasks = [
    agent.run(until).finally(() => over.abort()),
    followMembers(
      client,
      {
        configured: context.endpoints,
        stateDirectory: options.stateDir,
        report: deduplicateLog(onEvent),
      },
      until,
    ),
    storeWarnings(client, options, until).then((all) => {
      for (const warning of all) warn(context.io, warning);
    }),
  ];
  if (options.coordinate) {
    const report = deduplicateLog(onEvent);
    const onTrouble = (message: string, error: unknown): void =>
      report(error instanceof DeniedError ? cannotCoordinate : `coordinator: ${message}`);
    const checkConditions = conditionCheck(client, { ...context.io.env }, settings.host);
    const coordinating = coordinate(client, {
      signal: until,
      identity: name,
      checkConditions,
      messenger: new Messenger(client, { identity: name, onTrouble: report }),
      onTrouble,
    });
    tasks.push(coordinating.finally(() => over.abort()));
  }
  const results = await Promise.allSettled(tasks);
  const failure = results.find((result) => result.status === 'rejected');
  if (failure !== undefined) throw failure.reason;
}

const cannotCoordinate = `this agent's user does not have permission to grant slots; start the agent with --no-coordinate and run "lockstep reboot serve --no-fleetlock"`;
