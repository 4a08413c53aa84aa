import { basename } from 'node:path';
import { guardianArgument } from '@lockstep/client/internal/base';
import { type Command, CommanderError } from 'commander';
import {
  continuesWithoutReader,
  describeFailure,
  exitCodes,
  helpCommandOf,
  type Io,
  processIo,
  UsageError,
  warn,
} from './framework/index.ts';
import { explainError } from './help/parser-errors.ts';
import { commandNameIn, type Program, programWith } from './root-command.ts';
import { normalizeLongFlags } from './serve/single-dash-flags.ts';

/** Runs a command line. @returns the exit code; see `exitCodes`. */
export async function run(args: readonly string[], io: Io): Promise<number> {
  const program = await loadProgram(args, io);
  configure(program.command, io);
  let active = program.command;
  program.command.hook('preAction', (_, action) => {
    active = action;
  });
  try {
    if (args.length === 0) {
      program.command.outputHelp();
      return exitCodes.ok;
    }
    await program.command.parseAsync(normalizeServeFlags(args, program.command), { from: 'user' });
    return program.exitCode();
  } catch (error) {
    // Commander has already printed its message.
    if (error instanceof CommanderError)
      return error.exitCode === 0 ? exitCodes.ok : exitCodes.refused;
    if (error instanceof UsageError) {
      warn(io, `${error.message}\n  see "${helpCommandOf(active)}"`);
      return exitCodes.refused;
    }
    const failure = describeFailure(error, program.context());
    warn(io, failure.message);
    return failure.exitCode;
  }
}

/**
 * Loads the command definitions. The commands that scripts run most often load only their own
 * group, so that they start faster.
 */
async function loadProgram(args: readonly string[], io: Io): Promise<Program> {
  switch (commandNameIn(args)) {
    case 'get':
    case 'put':
    case 'del':
      return programWith(
        { commands: (await import('./keys/key-commands.ts')).keyCommands },
        io,
        args,
      );
    case 'lock':
      return programWith(
        { commands: (await import('./locks/lock-commands.ts')).lockCommands },
        io,
        args,
      );
    default:
      return (await import('./program.ts')).buildProgram(io, args);
  }
}

function normalizeServeFlags(args: readonly string[], { commands }: Command): string[] {
  const serve = commands.find((command) => command.name() === 'serve');
  const flags = serve?.options.flatMap(({ long }) => long ?? []) ?? [];
  return normalizeLongFlags(
    args,
    commands.map((command) => command.name()),
    flags,
  );
}

/** Runs the command line of this process and sets its exit code. */
export async function runProcess(): Promise<void> {
  // Exit normally when the reader closes the pipe, as in `lockstep get ... | head -1`.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE' && continuesWithoutReader()) return;
    if (error.code === 'EPIPE') process.exit(process.exitCode ?? exitCodes.ok);
    warn(processIo, `the output is incomplete: ${error.message}`);
    process.exit(exitCodes.refused);
  });
  // A write error on stderr must not crash the process: a member still has to shut down cleanly.
  process.stderr.on('error', () => {});
  formatWarnings();
  const [, command = '', ...args] = process.argv;
  if (args[0] === guardianArgument)
    return (await import('@lockstep/client/internal/node')).actAfterDeath();
  process.exitCode = await run(
    isInvokedAsEtcd(command, args) ? ['serve', ...args] : args,
    processIo,
  );
}

/** Node's own format recommends `lockstep --trace-warnings`, which is not a valid command. */
function formatWarnings(): void {
  const printer = process.listeners('warning').find(({ name }) => name === 'onWarning');
  const isConfigured = /warning|deprecation/.test(
    `${process.env.NODE_OPTIONS} ${process.execArgv}`,
  );
  if (printer === undefined || isConfigured) return;
  process.off('warning', printer);
  process.on('warning', ({ name, message, code }: Error & { code?: string }) => {
    // A TTL with a unit, such as 50m, cannot have been meant in milliseconds.
    if (code === 'LOCKSTEP_TTL_UNIT' && /--ttl[= ][\d.]+[a-z]/.test(process.argv.join(' '))) return;
    warn(processIo, `${code === undefined ? '' : `[${code}] `}${name}: ${message}`);
  });
}

/**
 * Returns true if started through a symlink named `etcd`, so that an etcd unit or container runs a
 * member.
 */
function isInvokedAsEtcd(command: string, [first = '']: readonly string[]): boolean {
  return /^etcd(\.exe)?$/.test(basename(command)) && !/^--?version$/i.test(first);
}

/** Directs help and errors to `io`, and makes commander throw instead of calling `process.exit`. */
function configure(command: Command, io: Io): void {
  command.exitOverride().configureOutput({
    writeOut: (text) => io.stdout.write(text),
    writeErr: (text) => io.stderr.write(text),
    getOutHelpWidth: () => helpColumns(io),
    getErrHelpWidth: () => helpColumns(io),
    outputError: (text, write) => {
      const rows = [...explainError(text, command), `see "${helpCommandOf(command)}"`];
      write(`lockstep: ${rows.join('\n  ')}\n`);
    },
  });
  for (const subcommand of command.commands) configure(subcommand, io);
}

const helpColumnsMax = 100;

function helpColumns({ stdout }: Io): number {
  return Math.min(stdout.columns ?? helpColumnsMax, helpColumnsMax);
}
