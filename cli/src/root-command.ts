/**
 * The root command `lockstep`: its global options, and the context that they give to every command.
 */

import { endpointsIn, inDns } from '@lockstep/client/internal/base';
import { Command, Option } from 'commander';
import { childEnvironment } from './framework/child-environment.ts';
import {
  addCommands,
  authOf,
  type CommandDefinitions,
  type Context,
  defaultEndpoint,
  durationMs,
  type Io,
  type OutputFormat,
  readTlsFiles,
  type TlsFiles,
  UsageError,
  withExamples,
} from './framework/index.ts';
import { helpLayout } from './help/layout.ts';
import type { LocalAccess } from './reboots/setup/local-credentials.ts';

export const version = '2.0.0';

interface GlobalOptions extends TlsFiles {
  readonly endpoints?: string;
  readonly discoverySrv?: string;
  readonly discoverySrvName?: string;
  readonly timeout: string;
  readonly output: OutputFormat;
  readonly user?: string;
  readonly token?: string;
}

export interface Program {
  readonly command: Command;
  /** Returns the global options. */
  context(): Context;
  exitCode(): number;
}

interface Commands {
  readonly commands: CommandDefinitions;
  /**
   * Reads the connection settings stored on this host. Required if the commands include `reboot`.
   */
  readonly localAccess?: () => LocalAccess | undefined;
}

/**
 * Builds the CLI with these commands.
 * @param args the command line. Commands that it does not name get no options, which shortens
 * startup.
 */
export function programWith(
  { commands, localAccess }: Commands,
  io: Io,
  args?: readonly string[],
): Program {
  let exitCode = 0;
  const program = rootCommand();
  const context = (): Context => contextOf(program, io, localAccess);
  const setExitCode = (code: number): void => {
    exitCode = code;
  };
  const needsAll = args === undefined || args.includes('help') || args.includes('completion');
  const needs = (command: Command): boolean =>
    needsAll || args.includes(command.name()) || args.includes(command.alias());
  addCommands(program, commands, { context, setExitCode, needs });
  withExamples(program, rootExamples).addHelpText('after', furtherHelp);
  return { command: program, context, exitCode: () => exitCode };
}

/** Returns the first argument that is neither a global option with a value nor that value. */
export function commandNameIn(args: readonly string[]): string | undefined {
  const flags = rootCommand()
    .options.filter(({ required }) => required)
    .flatMap(({ short, long }) => [short, long]);
  for (let at = 0; at < args.length; at++) {
    const [flag = '', value] = args[at]?.split('=') ?? [];
    if (!flags.includes(flag)) return args[at];
    if (value === undefined) at++;
  }
  return undefined;
}

function rootCommand(): Command {
  return (
    new Command('lockstep')
      .description(
        'Lockstep is a distributed coordination toolkit: locks, leader election, scheduled jobs, configuration and rolling reboots, built on a Raft key-value store with an etcd-compatible API.',
      )
      .usage('<command> [options]')
      .configureHelp(helpLayout)
      .version(version, '-V, --version', 'print the version')
      .helpOption('-h, --help', 'print this help')
      .helpCommand(false)
      .option(
        '--endpoints <list>',
        `host:port,... or srv://DOMAIN (LOCKSTEP_ENDPOINTS; default: ${defaultEndpoint})`,
      )
      // For etcdctl scripts; equivalent to --endpoints srv://DOMAIN/NAME.
      .addOption(new Option('--discovery-srv <domain>').hideHelp())
      .addOption(new Option('--discovery-srv-name <name>').hideHelp())
      .option(
        '--cacert <file>',
        'CA certificates for verifying members; enables TLS (LOCKSTEP_CACERT)',
      )
      .option('--cert <file>', 'client certificate (LOCKSTEP_CERT)')
      .option('--key <file>', 'private key for --cert (LOCKSTEP_KEY)')
      .option('--timeout <duration>', 'request timeout, such as 500ms or 1m', '5s')
      .option('--user <name>', 'user, as NAME or NAME:PASSWORD (LOCKSTEP_USER)')
      .option('--token <token>', 'auth token from an earlier login, instead of --user')
      .addOption(
        new Option(
          '-w, --output <format>',
          'output format: simple, json or, where supported, table',
        )
          .choices(['simple', 'json', 'table'])
          .default('simple'),
      )
  );
}

const rootExamples = `
# start a single-member cluster, then use it from another shell
lockstep serve
lockstep put hello world
lockstep get hello
# store a configuration file as keys, then undo the last five minutes of changes
lockstep import app.json app/
lockstep revert app/ --at 5m`;

const furtherHelp = `
Run "lockstep help commands" to list all commands, or "lockstep COMMAND --help" for details on one.
For scripting, see "lockstep help environment" and "lockstep help exit-codes".`;

interface EndpointsSetting {
  readonly given: string;
  /** The option or environment variable that set the endpoints; undefined for the default. */
  readonly from?: string;
}

/**
 * Returns the endpoints and where they were set. Options take precedence over environment
 * variables, and explicit endpoints over an SRV domain.
 * @throws UsageError
 */
function resolveEndpoints(
  { endpoints, discoverySrv, discoverySrvName }: Partial<GlobalOptions>,
  env: Io['env'],
): EndpointsSetting {
  const name = discoverySrvName ?? env.LOCKSTEP_DISCOVERY_SRV_NAME;
  if (endpoints !== undefined) {
    if (discoverySrv === undefined) return { given: endpoints, from: '--endpoints' };
    throw new UsageError('--endpoints and --discovery-srv cannot be used together');
  }
  if (discoverySrv !== undefined)
    return { given: inDns(discoverySrv, name), from: '--discovery-srv' };
  const variable = endpointsIn(env, name);
  return variable ? { given: variable.value, from: variable.from } : { given: defaultEndpoint };
}

/**
 * Returns whether to connect with the settings stored on this host. Most `reboot` commands do,
 * unless the command line or environment has any connection setting.
 */
function usesLocalAccess(
  { args: [group, command = ''] }: Command,
  options: Partial<GlobalOptions>,
  env: Io['env'],
): boolean {
  if (
    group !== 'reboot' ||
    ['init', 'join', 'nginx', 'fleetlock', 'end-trial-boots'].includes(command)
  )
    return false;
  const isSet = (name: string): boolean =>
    /^LOCKSTEP_(ENDPOINTS|DISCOVERY_SRV|USER|CACERT|CERT)$/.test(name) && Boolean(env[name]);
  return Object.keys(options).length === 0 && !Object.keys(env).some(isSet);
}

function contextOf(command: Command, io: Io, localAccess: Commands['localAccess']): Context {
  const { timeout, output, ...options } = command.opts<GlobalOptions>();
  const local = usesLocalAccess(command, options, io.env) ? localAccess?.() : undefined;
  const env = local === undefined ? io.env : { ...io.env, ...local.variables };
  const { given, from } = resolveEndpoints(options, env);
  const endpointsFrom = local?.path ?? from;
  const list = given.split(',').map((endpoint) => endpoint.trim());
  const named = list.filter((endpoint) => endpoint !== '');
  const shared = { ...options, endpoints: endpointsFrom?.startsWith('--') ? given : undefined };
  if (named.length === 0) {
    throw new UsageError(
      `${endpointsFrom} contains no endpoints; use host:port, for example ${defaultEndpoint}`,
    );
  }
  return {
    io,
    endpoints: named,
    endpointsFrom,
    timeoutMs: durationMs(timeout, '--timeout'),
    output,
    tls: () => readTlsFiles(shared, env),
    childEnv: () => childEnvironment(shared, io.env),
    auth: authOf(shared, env),
  };
}
