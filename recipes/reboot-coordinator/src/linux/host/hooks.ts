import type { HookFacts, HookResult, OnWait } from '../../agent/host.ts';
import { namesText, oneLine } from '../../system/format-text.ts';
import { whyInhibited } from '../../system/inhibitor-locks.ts';
import { awaitUsers, loggedInUsers } from '../../system/logged-in-users.ts';
import { type CommandResult, failureOf, runProgram, runShell } from '../../system/shell-command.ts';
import type { SystemContext } from '../../system/systemd.ts';
import type { Durations, LinuxHostOptions } from './host-options.ts';

type HookPhase = 'drain' | 'undrain' | 'reboot';

export const done: HookResult = { isDone: true };

export const systemReboot: readonly string[] = ['systemctl', 'reboot'];

/** Runs the commands that warn a host's users and that drain, undrain and reboot it. */
export class Hooks {
  readonly #options: LinuxHostOptions;
  readonly #times: Durations;
  readonly #system: (signal: AbortSignal) => SystemContext;
  readonly #env: NodeJS.ProcessEnv;
  readonly #log: (line: string) => void;

  constructor(
    options: LinuxHostOptions,
    times: Durations,
    system: (signal: AbortSignal) => SystemContext,
  ) {
    this.#options = options;
    this.#times = times;
    this.#system = system;
    this.#env = options.env ?? process.env;
    this.#log = options.log ?? (() => {});
  }

  async run(
    phase: HookPhase,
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

  async reboot(facts: HookFacts, signal: AbortSignal): Promise<HookResult> {
    const { rebootCommand, dryRun } = this.#options;
    if (rebootCommand !== undefined) {
      return this.run('reboot', rebootCommand, facts, signal);
    }
    const line = systemReboot.join(' ');
    if (dryRun) return this.#logDryRun('reboot', line, facts);
    this.#log(`reboot: ${line}`);
    // Check for inhibitor locks ourselves, because `systemctl --check-inhibitors=yes` also refuses
    // if any user is logged in.
    const why = await whyInhibited(this.#system(signal));
    if (why !== undefined) return { isDone: false, why };
    const env = {
      ...this.#environment('reboot', facts),
      // A soft reboot keeps the kernel and the boot ID, so the host would not count as rebooted.
      SYSTEMCTL_SKIP_AUTO_SOFT_REBOOT: '1',
    };
    const end = await runProgram(systemReboot, { ...this.#hookOptions(signal), env });
    return end.code === 0 || isKilled(end) ? done : { isDone: false, why: systemctlFailure(end) };
  }

  async awaitUsers(signal: AbortSignal, onWait: OnWait): Promise<void> {
    const options = { ...this.#hookOptions(signal), env: { ...this.#env, LC_ALL: 'C' } };
    const users = await loggedInUsers(options);
    if (users.length === 0) return;
    const ms = this.#times.userGraceMs;
    this.#log(`warned logged-in users: ${users.join('; ')}`);
    await onWait({ what: `users to log out (${namesText(users)})`, ms });
    await awaitUsers(ms, options);
    if (!signal.aborted) await onWait(undefined);
  }

  #logDryRun(phase: HookPhase, line: string, { grant: slotId, reason }: HookFacts): HookResult {
    this.#log(`dry run, ${phase} not run: ${line} (grant ${slotId}, ${oneLine(reason, 200)})`);
    return done;
  }

  #environment(phase: HookPhase, facts: HookFacts): NodeJS.ProcessEnv {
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

  #hookOptions(signal: AbortSignal): { timeoutMs: number; graceMs: number; signal: AbortSignal } {
    return { timeoutMs: this.#times.hookTimeoutMs, graceMs: this.#times.hookGraceMs, signal };
  }
}

/**
 * Returns whether a reboot command was killed by a signal, possibly from the shutdown that it
 * started.
 */
function isKilled({ kind, code = 0 }: CommandResult): boolean {
  return kind === 'signaled' || (code > 128 && code <= 128 + 64);
}

function systemctlFailure(end: CommandResult): string {
  const instead = 'use --reboot-command to specify how to reboot this host';
  if (end.kind === 'missing') {
    return `systemctl is not installed; ${instead}`;
  }
  return `systemctl reboot: ${failureOf(end)}`;
}
