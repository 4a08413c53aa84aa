import {
  ConfigError,
  type LogLevel,
  logLevels,
  rawFromSettings,
  resolveConfig,
  type Settings,
} from './config/config.ts';
import { heapBytesMax } from './start/heap-limit.ts';
import { type Logger, openLog, wrapLogger } from './start/logger.ts';
import { type RunningMember, runMember } from './start/run-member.ts';

export {
  type ClusterEntry,
  ConfigError,
  type LogLevel,
  type MemberConfig,
  type Settings,
} from './config/config.ts';
export type { Logger } from './start/logger.ts';
export type { RunningMember } from './start/run-member.ts';

/** The `lockstep serve` settings in camelCase, plus a logger. */
export interface StartOptions extends Settings {
  /** A logger, or the minimum level to log to standard output. Default: `silent`. */
  readonly log?: Logger | LogLevel | undefined;
}

/**
 * Starts a member in this process. The defaults match `lockstep serve`, except that logging is off.
 * If `listen` uses port 0, a single-member cluster picks free client and peer ports. Never installs
 * signal handlers or exits the process. Resolves as soon as clients can connect, which may be
 * before the cluster has elected a leader.
 * @throws ConfigError listing each invalid setting and how to fix it.
 * @throws Error if the member cannot start, for example because an address or the data directory is
 * in use.
 */
export async function startMember(options: StartOptions = {}): Promise<RunningMember> {
  const { log = options.logLevel ?? 'silent', ...settings } = options;
  const raw = rawFromSettings(settings);
  const withLevel = typeof log === 'string' ? { ...raw, logLevel: log } : raw;
  const config = resolveConfig(withLevel, heapBytesMax(), (key) => key);
  if (typeof log !== 'string' && !isLogger(log)) {
    const levels = logLevels.join(', ');
    throw new ConfigError([
      `log must be a logger with info, warn and error methods, or one of ${levels}`,
    ]);
  }
  const target = typeof log === 'string' ? openLog(config) : wrapLogger(log, config.name);
  for (const warning of config.warnings) target.process('configured', warning);
  return runMember(config, target);
}

/** Checks the type at run time, for callers in JavaScript. */
function isLogger(given: Partial<Logger> | null): given is Logger {
  const { info, warn, error } = given ?? {};
  return [info, warn, error].every((method) => typeof method === 'function');
}
