import { agentCheckPort } from '../../balancer/haproxy-agent-check.ts';
import { balancerDelayMsDefault } from '../../balancer/health-port.ts';
import type { KeyCheck } from '../../checks/health-checks.ts';
import { durationText } from '../../policy/duration-text.ts';
import { PolicyError } from '../../policy/policy-error.ts';
import type { Source } from '../reboot-sources/builtin-reboot-sources.ts';

/**
 * Options for a {@link LinuxHost}. Commands are run with `sh`. Durations are in milliseconds, up to
 * 24 days.
 */
export interface LinuxHostOptions {
  /** The sources that detect whether a reboot is needed. See `autoSources` for the default. */
  readonly sources?: readonly Source[] | undefined;
  /** The timeout for sources and version commands. Default 2 min. */
  readonly sourceTimeoutMs?: number | undefined;
  /**
   * A command that prints the running version on its first line. By default, that is the kernel
   * release, or the image on Flatcar and bootc hosts without `sources` and `targetCommand`.
   */
  readonly versionCommand?: string | undefined;
  /**
   * A command that prints, on its first line, the version that the host will run after a reboot.
   * Unless `versionCommand` is set, the default is the kernel or image that will boot next.
   */
  readonly targetCommand?: string | undefined;
  /**
   * How to install updates while holding a slot: `apt`, `dnf` or `command:LINE`. Requires
   * `stateDirectory`.
   */
  readonly install?: string | undefined;
  /** Whether new kernels get a trial boot. Call `switchTrialsOn` before running the agent. */
  readonly trialBoot?: boolean | undefined;
  /**
   * A command that exits with 0 as long as the other hosts in the group must reboot before this
   * one.
   */
  readonly lastCommand?: string | undefined;
  /**
   * The health check URL of the host's service, used as both a check and a readiness check. The
   * drain waits for the service's requests to finish, and load balancers learn of it through
   * {@link LinuxHost.answerBalancers}.
   */
  readonly serves?: string | undefined;
  /**
   * The address for HAProxy's agent checks. Defaults to port 2382 on all interfaces, unless
   * `healthPort` is set. With `drainCommand`, HAProxy need not use the default port.
   */
  readonly agentCheck?: { readonly host?: string | undefined; readonly port: number } | undefined;
  /**
   * The port for HTTP health checks from load balancers. Responds with 200 while `serves` passes
   * and the host is not drained, and 503 otherwise.
   */
  readonly healthPort?: number | undefined;
  /** How long those load balancers take to react to a status change. Default 150 s. */
  readonly balancerDelayMs?: number | undefined;
  readonly drainCommand?: string | undefined;
  readonly undrainCommand?: string | undefined;
  /**
   * The timeout after which the drain, undrain and reboot commands receive SIGTERM and a drain
   * stops waiting for connections. Default 10 min.
   */
  readonly hookTimeoutMs?: number | undefined;
  /** The grace period between SIGTERM and SIGKILL. Default 5 s. */
  readonly hookGraceMs?: number | undefined;
  /**
   * Health checks, in `parseCheck` format. In addition, services that were running before the
   * reboot must be running again.
   */
  readonly checks?: readonly string[] | undefined;
  /** Checks that must pass after a boot before the host is undrained. */
  readonly readyChecks?: readonly string[] | undefined;
  /**
   * Whether to run the group's `command:` checks, which anyone with write access to the policy
   * controls. Default false.
   */
  readonly runsStoreCommands?: boolean | undefined;
  /** The timeout for each check. Default 10 s. */
  readonly checkTimeoutMs?: number | undefined;
  /** Runs `key:` checks. Without it, they always fail. */
  readonly keyCheck?: KeyCheck | undefined;
  /**
   * The command that reboots the host. Defaults to `systemctl reboot`, respecting inhibitor locks.
   */
  readonly rebootCommand?: string | undefined;
  /**
   * How long logged-in users have to log out before the drain. Ignored if `rebootCommand` is set.
   * Default 5 min.
   */
  readonly userGraceMs?: number | undefined;
  /** Logs the drain, undrain and reboot commands instead of running them. */
  readonly dryRun?: boolean | undefined;
  /** The root directory for reading system files, for tests and containers. Default `/`. */
  readonly root?: string | undefined;
  /**
   * The file containing the boot ID. Defaults to `/proc/sys/kernel/random/boot_id` under `root`.
   */
  readonly bootIdFile?: string | undefined;
  /** The file containing the hardware ID. See `readHardwareIds` for the default. */
  readonly hardwareIdFile?: string | undefined;
  /**
   * The directory that records whether the host is drained, and its last reboot (which identifies
   * the host if its motherboard is replaced during that reboot). Default: none.
   */
  readonly stateDirectory?: string | undefined;
  /** The environment for all commands. Defaults to this process's environment. */
  readonly env?: NodeJS.ProcessEnv | undefined;
  /** Called with each log message. */
  readonly log?: ((line: string) => void) | undefined;
}

const defaultDurations = {
  sourceTimeoutMs: 2 * 60_000,
  hookTimeoutMs: 10 * 60_000,
  hookGraceMs: 5_000,
  checkTimeoutMs: 10_000,
  userGraceMs: 5 * 60_000,
  balancerDelayMs: balancerDelayMsDefault,
} as const;
export type Durations = { readonly [name in keyof typeof defaultDurations]: number };

/**
 * The longest allowed duration, 24 days. Node's timers fire immediately if the delay is more than
 * 2^31 ms.
 */
const msMax = 24 * 24 * 3_600_000;

/**
 * Returns the address at which HAProxy must send agent checks; undefined if the host can be drained
 * in another way.
 */
export function agentCheckOf(options: LinuxHostOptions): LinuxHostOptions['agentCheck'] {
  const { serves, agentCheck, drainCommand, healthPort } = options;
  if (serves === undefined) return undefined;
  const isDefault = drainCommand === undefined && healthPort === undefined;
  return agentCheck ?? (isDefault ? { port: agentCheckPort } : undefined);
}

const commandOptions = [
  'versionCommand',
  'targetCommand',
  'lastCommand',
  'drainCommand',
  'undrainCommand',
  'rebootCommand',
] as const;

export function checkCommands(options: LinuxHostOptions): void {
  for (const name of commandOptions) {
    if (options[name]?.trim() === '')
      throw new PolicyError(`${name} is empty; omit the option instead`);
  }
}

export function checkedDurations(options: LinuxHostOptions): Durations {
  const times = { ...defaultDurations } as { -readonly [name in keyof Durations]: number };
  for (const name of Object.keys(defaultDurations) as (keyof Durations)[]) {
    const ms = options[name] ?? defaultDurations[name];
    if (!(ms > 0 && ms <= msMax)) {
      const most = durationText(msMax);
      throw new PolicyError(
        `${name} is ${ms}; it must be greater than 0 and at most ${msMax} ms (${most})`,
      );
    }
    times[name] = ms;
  }
  return times;
}
