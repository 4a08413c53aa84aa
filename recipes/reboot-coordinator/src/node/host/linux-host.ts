import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { release } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type CheckResult,
  type HookFacts,
  type HookResult,
  type Host,
  type MachineFacts,
  type Need,
  type NextVersion,
  unknownVersion,
} from '../../agent/host.ts';
import { PolicyError } from '../../policy/fault.ts';
import { isObject } from '../../policy/shapes.ts';
import { belowRoot } from './below-root.ts';
import {
  type Check,
  type CheckContext,
  type KeyCheck,
  parseCheck,
  parseStoredCheck,
  runChecks,
} from './checks.ts';
import { readBootId, readHardwareIds, readUptimeMs } from './machine-id.ts';
import { disabledService } from './own-service.ts';
import { findRivals } from './rivals.ts';
import { durationText, oneLine } from './sentence.ts';
import {
  type CommandEnd,
  type CommandOptions,
  failureOf,
  firstLine,
  hasAnswered,
  runProgram,
  runShell,
} from './shell-command.ts';
import { readSmallFile, writeSmallFile } from './small-file.ts';
import { askAll, autoSources, type Source } from './sources.ts';

/** Options of a {@link LinuxHost}. Commands are run by `sh`. Times are in milliseconds, at most 24 days. */
export interface LinuxHostOptions {
  /** Detect whether a reboot is needed. Default: see `autoSources`. */
  readonly sources?: readonly Source[] | undefined;
  /** The timeout of sources and version commands. Default 2 min. */
  readonly sourceTimeoutMs?: number | undefined;
  /** A command that prints the running version in the first line. Default: the kernel release. */
  readonly versionCommand?: string | undefined;
  /** A command whose first line is the version that the host will run after the reboot. */
  readonly targetCommand?: string | undefined;
  /** A command that exits with 0 while the other hosts of the group must reboot before this one. */
  readonly lastCommand?: string | undefined;
  readonly drainCommand?: string | undefined;
  readonly undrainCommand?: string | undefined;
  /** The time after which the drain, undrain and reboot commands get SIGTERM. Default 10 min. */
  readonly hookTimeoutMs?: number | undefined;
  /** The time from SIGTERM to SIGKILL. Default 5 s. */
  readonly hookGraceMs?: number | undefined;
  /** Health checks, in the format of `parseCheck`. */
  readonly checks?: readonly string[] | undefined;
  /** Checks that must be green before the undrain. */
  readonly readyChecks?: readonly string[] | undefined;
  /** Whether `command:` checks of a group are run. Whoever may write the policy chooses them. Default true. */
  readonly runsStoreCommands?: boolean | undefined;
  /** The timeout of each check. Default 10 s. */
  readonly checkTimeoutMs?: number | undefined;
  /** Runs `key:` checks. Without this function they are red. */
  readonly keyCheck?: KeyCheck | undefined;
  /** The command that reboots the host. Default `systemctl reboot`, unless an inhibitor lock forbids it. */
  readonly rebootCommand?: string | undefined;
  /** The time that logged-in users get before the host is drained, if there is no `rebootCommand`. Default 5 min. */
  readonly userGraceMs?: number | undefined;
  /** Logs the drain, undrain and reboot commands instead of running them. */
  readonly dryRun?: boolean | undefined;
  /** The directory below which system files are read, for tests and containers. Default `/`. */
  readonly root?: string | undefined;
  /** The file with the boot id. Default `/proc/sys/kernel/random/boot_id` below `root`. */
  readonly bootIdFile?: string | undefined;
  /** The file with an id of the hardware. Default: see `readHardwareId`. */
  readonly hardwareIdFile?: string | undefined;
  /**
   * The directory that keeps the last reboot, by which the host is known if its mainboard is replaced meanwhile, and
   * whether the host is drained. Default: none.
   */
  readonly stateDirectory?: string | undefined;
  /** The environment of all commands. Default: the environment of this process. */
  readonly env?: NodeJS.ProcessEnv | undefined;
  /** Called with each log message. */
  readonly log?: ((line: string) => void) | undefined;
}

type Phase = 'drain' | 'undrain' | 'reboot';

const timesDefault = {
  sourceTimeoutMs: 2 * 60_000,
  hookTimeoutMs: 10 * 60_000,
  hookGraceMs: 5_000,
  checkTimeoutMs: 10_000,
  userGraceMs: 5 * 60_000,
} as const;
type Times = { readonly [name in keyof typeof timesDefault]: number };

/** Node's timers fire immediately if the delay is more than 2^31 ms. */
const msMax = 24 * 24 * 3_600_000;

const never = new AbortController().signal;
const done: HookResult = { isDone: true };

export const systemReboot: readonly string[] = ['systemctl', 'reboot'];

export class LinuxHost implements Host {
  readonly #options: LinuxHostOptions;
  readonly #times: Times;
  readonly #checks: readonly Check[];
  readonly #readyChecks: readonly Check[];
  readonly #root: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #log: (line: string) => void;
  #bootId: string | undefined;
  #isDrained = false;

  /** @throws {PolicyError} if a check, a command or a time is invalid. */
  constructor(options: LinuxHostOptions = {}) {
    this.#options = options;
    this.#times = checkedTimes(options);
    this.#checks = (options.checks ?? []).map(parseCheck);
    this.#readyChecks = (options.readyChecks ?? []).map(parseCheck);
    this.#root = options.root ?? '/';
    this.#env = options.env ?? process.env;
    this.#log = options.log ?? (() => {});
    for (const name of commandOptions) {
      if (options[name]?.trim() === '')
        throw new PolicyError(`${name} is empty; omit the option instead`);
    }
  }

  /** @throws {HostError} if the boot id cannot be read. */
  async bootId(): Promise<string> {
    this.#bootId ??= await readBootId(this.#root, this.#options.bootIdFile);
    return this.#bootId;
  }

  async machine(): Promise<MachineFacts> {
    const { bootIdFile, hardwareIdFile, stateDirectory } = this.#options;
    const [hardware, ...hardwareAliases] = await readHardwareIds(this.#root, hardwareIdFile);
    const lastReboot =
      stateDirectory === undefined ? undefined : await readLastReboot(stateDirectory);
    // The boot id of a container changes without a reboot of the kernel.
    const uptimeMs = bootIdFile === undefined ? await readUptimeMs(this.#root) : undefined;
    const isDrained = stateDirectory !== undefined && existsSync(join(stateDirectory, drainedName));
    return { hardware, hardwareAliases, lastReboot, uptimeMs, ...(isDrained && { isDrained }) };
  }

  /** Returns the running version; `unknownVersion` if the version command fails. */
  async version(): Promise<string> {
    const { versionCommand } = this.#options;
    if (versionCommand === undefined) return release();
    return (
      (await this.#runVersionCommand('version', versionCommand, never)).version ?? unknownVersion
    );
  }

  async needsReboot(signal: AbortSignal): Promise<Need> {
    const context = { root: this.#root, env: this.#env, signal };
    const sources = this.#options.sources ?? (await autoSources(context));
    const timeoutMs = this.#times.sourceTimeoutMs;
    const need = await askAll(sources, { ...context, timeoutMs });
    if (signal.aborted) return { needed: 'unknown', why: 'aborted' };
    return need.needed === 'yes' ? { ...need, ...(await this.nextVersion(signal)) } : need;
  }

  async nextVersion(signal: AbortSignal): Promise<NextVersion> {
    const { targetCommand } = this.#options;
    if (targetCommand === undefined) return {};
    const { version, fault } = await this.#runVersionCommand('target', targetCommand, signal);
    return version === undefined ? { targetFault: fault } : { target: version };
  }

  async target(signal: AbortSignal): Promise<string | undefined> {
    return (await this.nextVersion(signal)).target;
  }

  /** Returns true if the command fails to run, too. */
  async isLast(signal: AbortSignal): Promise<boolean> {
    const { lastCommand } = this.#options;
    if (lastCommand === undefined) return false;
    const timeoutMs = this.#times.sourceTimeoutMs;
    const end = await runShell(lastCommand, { env: this.#env, timeoutMs, signal });
    const isKnown = hasAnswered(end);
    if (!isKnown && !signal.aborted) {
      this.#log(
        `the command "${oneLine(lastCommand, 100)}" failed, so this host reboots last: ${failureOf(end)}`,
      );
    }
    return !isKnown || end.code === 0;
  }

  async drain(facts: HookFacts, signal: AbortSignal): Promise<HookResult> {
    const { rebootCommand, dryRun } = this.#options;
    const warning = await this.disabledService(signal);
    if (warning !== undefined) this.#log(warning);
    if (rebootCommand === undefined && dryRun !== true) {
      const inhibitor = await blockingInhibitor(this.#systemOptions(signal));
      if (inhibitor !== undefined) return inhibited(inhibitor);
      const users = await warnUsers(this.#times.userGraceMs, this.#systemOptions(signal));
      if (users.length > 0) this.#log(`logged-in users were warned: ${users.join('; ')}`);
      if (signal.aborted) return { isDone: false, why: 'aborted' };
    }
    if (this.#options.drainCommand !== undefined) await this.#keepDrained(true);
    return this.#runHook('drain', this.#options.drainCommand, facts, signal);
  }

  isReady(signal: AbortSignal): Promise<CheckResult> {
    return runChecks(this.#readyChecks, this.#checkContext(signal));
  }

  async undrain(facts: HookFacts, signal: AbortSignal): Promise<HookResult> {
    const result = await this.#runHook('undrain', this.#options.undrainCommand, facts, signal);
    if (result.isDone) await this.#keepDrained(false);
    return result;
  }

  async #keepDrained(is: boolean): Promise<void> {
    this.#isDrained = is;
    const { stateDirectory, dryRun } = this.#options;
    if (stateDirectory === undefined || dryRun) return;
    const path = join(stateDirectory, drainedName);
    // Only a host whose record is lost meanwhile needs the file.
    await (is ? writeSmallFile(path, '') : rm(path, { force: true })).catch((error: Error) =>
      this.#log(`cannot change ${path}: ${error.message}`),
    );
  }

  async check(extra: readonly string[], signal: AbortSignal): Promise<CheckResult> {
    const own = new Set(this.#checks.map(({ text }) => text));
    const faults: string[] = [];
    // The policy may contain check kinds that this version of the agent does not support. Report those as red.
    const more = [...new Set(extra)].flatMap((text) => {
      if (own.has(text)) return [];
      try {
        return [parseStoredCheck(text, this.#options.runsStoreCommands ?? true)];
      } catch (error) {
        faults.push((error as Error).message);
        return [];
      }
    });
    const result = await runChecks([...this.#checks, ...more], this.#checkContext(signal));
    if (faults.length === 0) return result;
    const why = [...faults, ...(result.isGreen ? [] : [result.why])].join('; ');
    return { isGreen: false, why };
  }

  async reboot(facts: HookFacts, signal: AbortSignal): Promise<HookResult> {
    const { rebootCommand, dryRun } = this.#options;
    if (!dryRun) await this.#keepReboot(facts);
    if (rebootCommand !== undefined) {
      return this.#runHook('reboot', rebootCommand, facts, signal);
    }
    const line = systemReboot.join(' ');
    if (dryRun) return this.#logDryRun('reboot', line, facts);
    this.#log(`reboot: ${line}`);
    // `systemctl --check-inhibitors=yes` would also refuse for each logged-in user.
    const inhibitor = await blockingInhibitor(this.#systemOptions(signal));
    if (inhibitor !== undefined) return inhibited(inhibitor);
    const env = {
      ...this.#environment('reboot', facts),
      // A soft reboot keeps the kernel and the boot id, so the host would not count as rebooted.
      SYSTEMCTL_SKIP_AUTO_SOFT_REBOOT: '1',
    };
    const end = await runProgram(systemReboot, { ...this.#hookOptions(signal), env });
    return end.code === 0 || isKilled(end) ? done : { isDone: false, why: systemctlFailure(end) };
  }

  /** Returns whether logind has scheduled a shutdown, as `shutdown -r +10` makes it do. */
  async isGoingDown(): Promise<boolean> {
    return belowRoot(this.#root, '/run/systemd/shutdown/scheduled').then(existsSync, () => false);
  }

  async #keepReboot({ grant }: HookFacts): Promise<void> {
    const { stateDirectory } = this.#options;
    if (stateDirectory === undefined) return;
    try {
      await writeLastReboot(stateDirectory, { grant, bootId: await this.bootId() });
    } catch (error) {
      // Only a host whose mainboard is replaced now needs the file.
      this.#log(`cannot write the last reboot to ${stateDirectory}: ${(error as Error).message}`);
    }
  }

  /** Returns a warning for each other program that may reboot this host. */
  rivals(signal: AbortSignal = never): Promise<readonly string[]> {
    return findRivals({ root: this.#root, env: this.#env, signal });
  }

  /** Returns a warning if nothing starts this agent after a reboot, see `disabledService`. */
  disabledService(signal: AbortSignal = never): Promise<string | undefined> {
    return disabledService({ root: this.#root, env: this.#env, signal }, process.pid);
  }

  async #runHook(
    phase: Phase,
    line: string | undefined,
    facts: HookFacts,
    signal: AbortSignal,
  ): Promise<HookResult> {
    if (line === undefined) return done;
    if (this.#options.dryRun) return this.#logDryRun(phase, line, facts);
    this.#log(`${phase}: ${line}`);
    const env = this.#environment(phase, facts);
    const end = await runShell(line, { ...this.#hookOptions(signal), env });
    if (phase === 'reboot' && isKilled(end)) return done;
    return end.code === 0 ? done : { isDone: false, why: `${phase} command: ${failureOf(end)}` };
  }

  #logDryRun(phase: Phase, line: string, { grant, reason }: HookFacts): HookResult {
    this.#log(`dry run, ${phase} not run: ${line} (grant ${grant}, ${oneLine(reason, 200)})`);
    return done;
  }

  #environment(phase: Phase, facts: HookFacts): NodeJS.ProcessEnv {
    return {
      ...this.#env,
      LOCKSTEP_HOST: facts.id,
      LOCKSTEP_GROUP: facts.group,
      LOCKSTEP_GRANT: facts.grant,
      // Environment variables must not contain NUL characters.
      LOCKSTEP_REASON: oneLine(facts.reason, 1_000),
      LOCKSTEP_PHASE: phase,
    };
  }

  #checkContext(signal: AbortSignal): CheckContext {
    const { keyCheck } = this.#options;
    const env = this.#isDrained ? { ...this.#env, LOCKSTEP_DRAINED: '1' } : this.#env;
    return { env, timeoutMs: this.#times.checkTimeoutMs, signal, keyCheck };
  }

  #systemOptions(signal: AbortSignal) {
    return { ...this.#hookOptions(signal), env: { ...this.#env, LC_ALL: 'C' } };
  }

  #hookOptions(signal: AbortSignal) {
    return { timeoutMs: this.#times.hookTimeoutMs, graceMs: this.#times.hookGraceMs, signal };
  }

  async #runVersionCommand(
    what: string,
    line: string,
    signal: AbortSignal,
  ): Promise<{ readonly version?: string; readonly fault?: string }> {
    const timeoutMs = this.#times.sourceTimeoutMs;
    const end = await runShell(line, { env: this.#env, timeoutMs, signal });
    const version = end.code === 0 ? firstLine(end) : undefined;
    if (version !== undefined) return { version };
    const fault = end.code === 0 ? 'it printed nothing' : failureOf(end);
    this.#log(`the ${what} command "${oneLine(line, 100)}" printed no version: ${fault}`);
    return { fault };
  }
}

const commandOptions = [
  'versionCommand',
  'targetCommand',
  'lastCommand',
  'drainCommand',
  'undrainCommand',
  'rebootCommand',
] as const;

/** Returns whether a signal has ended a reboot command. The shutdown that it has begun may have sent it. */
function isKilled({ code = 0, how }: CommandEnd): boolean {
  return how.startsWith('signal') || code > 128;
}

function inhibited(lock: string): HookResult {
  return { isDone: false, why: `an inhibitor lock forbids the reboot: ${lock}` };
}

function systemctlFailure(end: CommandEnd): string {
  const instead = 'set a command that reboots this host with --reboot-command';
  if (end.how.startsWith('there is no program')) {
    return `systemctl is not installed: ${instead}`;
  }
  return `systemctl reboot: ${failureOf(end)}`;
}

function checkedTimes(options: LinuxHostOptions): Times {
  const times = { ...timesDefault } as { -readonly [name in keyof Times]: number };
  for (const name of Object.keys(timesDefault) as (keyof Times)[]) {
    const ms = options[name] ?? timesDefault[name];
    if (!(ms > 0 && ms <= msMax)) {
      const most = durationText(msMax);
      throw new PolicyError(
        `${name} is ${ms}; it must be more than 0 and at most ${msMax} ms (${most})`,
      );
    }
    times[name] = ms;
  }
  return times;
}

/** Returns the inhibitor lock that forbids a reboot, as `systemd-inhibit` prints it. */
async function blockingInhibitor(options: CommandOptions): Promise<string | undefined> {
  const list = ['systemd-inhibit', '--list', '--no-legend', '--no-pager'];
  const { output } = await runProgram(list, options);
  const blocking = output.split('\n').find((line) => /\bshutdown\b.*\bblock\s*$/.test(line));
  return blocking === undefined ? undefined : oneLine(blocking.replaceAll(/\s+/g, ' '), 200);
}

/**
 * Sends a message to the users who are logged in, and waits for the grace time, or until all have left.
 * @returns the users at first, each with the terminal.
 */
async function warnUsers(graceMs: number, options: CommandOptions): Promise<string[]> {
  const users = await loggedIn(options);
  if (users.length === 0) return users;
  const message = `This host will reboot for an update in ${durationText(graceMs)}. Save your work and log out.`;
  await runProgram(['wall', message], options);
  const until = performance.now() + graceMs;
  for (let left = graceMs; left > 0; left = until - performance.now()) {
    const { signal } = options;
    await sleep(Math.min(left, pollMs), undefined, { signal }).catch(() => {});
    if (signal?.aborted || (await loggedIn(options)).length === 0) break;
  }
  return users;
}

const pollMs = 5_000;

/**
 * Returns the users who are logged in. logind knows sessions without a terminal, and systems without utmp, where `who`
 * prints nothing; `who` knows logins without PAM, and systems without logind.
 */
async function loggedIn(options: CommandOptions): Promise<string[]> {
  const sessions = await logindSessions(options);
  return sessions.length > 0 ? sessions : linesOf(await runProgram(['who'], options));
}

async function logindSessions(options: CommandOptions): Promise<string[]> {
  const listed = linesOf(await runProgram(['loginctl', 'list-sessions', '--no-legend'], options));
  if (listed.length === 0) return [];
  const ids = listed.map((line) => line.split(' ')[0] ?? '');
  // The columns of the list depend on the version of systemd.
  const properties = ['Id', 'Name', 'TTY', 'Class', 'State'].map((name) => `--property=${name}`);
  const shown = await runProgram(['loginctl', 'show-session', ...properties, ...ids], options);
  // A session may have ended since. Then take all for users; the next poll tells.
  if (shown.code !== 0) return listed;
  return shown.output.split(/^(?=Id=)/m).flatMap((text) => {
    const property = (name: string): string =>
      new RegExp(`^${name}=(.*)$`, 'm').exec(text)?.[1] ?? '';
    const isUser = !notUsers.test(property('Class')) && property('State') !== 'closing';
    return isUser ? [oneLine(`${property('Name')} ${property('TTY')}`, 100)] : [];
  });
}

/** Classes of sessions of service managers, cron jobs and login screens. */
const notUsers = /^(manager|background|greeter|lock-screen|none)/;

function linesOf({ output }: CommandEnd): string[] {
  return output.split('\n').flatMap((line) => (line.trim() === '' ? [] : [oneLine(line, 100)]));
}

type LastReboot = NonNullable<MachineFacts['lastReboot']>;

const fileName = 'last-reboot.json';
const drainedName = 'drained';

/** Returns undefined if the agent has not rebooted this host yet, or the file is damaged. */
async function readLastReboot(directory: string): Promise<LastReboot | undefined> {
  try {
    const found: unknown = JSON.parse((await readSmallFile(join(directory, fileName))) ?? '');
    if (!isObject(found)) return undefined;
    const { grant, bootId } = found;
    return typeof grant === 'string' && typeof bootId === 'string' ? { grant, bootId } : undefined;
  } catch {
    return undefined;
  }
}

function writeLastReboot(directory: string, last: LastReboot): Promise<void> {
  return writeSmallFile(join(directory, fileName), `${JSON.stringify(last)}\n`);
}
