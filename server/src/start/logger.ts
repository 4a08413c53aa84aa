import { isatty } from 'node:tty';
import pino from 'pino';
import type { LogLevel } from '../config/config.ts';
import { type LostLines, standardOutput } from '../io/process-output.ts';
import { type EventKind, type MemberEvent, memberEventKinds } from '../member/log-events.ts';

/**
 * A logger for an embedded member, such as a `pino` logger or `console`. Each call receives the
 * event's fields, including the event name and member name, followed by a message.
 */
export interface Logger {
  /**
   * If `debug` is missing, debug messages are dropped. If `fatal` is missing, `error` is used
   * instead.
   */
  debug?(fields: object, sentence: string): void;
  info(fields: object, sentence: string): void;
  warn(fields: object, sentence: string): void;
  error(fields: object, sentence: string): void;
  fatal?(fields: object, sentence: string): void;
}

/** The log events outside the member itself, such as its start. */
export const processEventKinds = {
  configured: {
    level: 'warn',
    meaning: 'A setting was accepted, but may not have the intended effect.',
  },
  joining: {
    level: 'info',
    meaning: 'The member is joining a running cluster.',
  },
  dns_failed: {
    level: 'warn',
    meaning: 'DNS discovery of the cluster members failed. The member will retry.',
  },
  dns_answered: {
    level: 'info',
    meaning: 'The member discovered the cluster members through DNS (`--discovery-srv`).',
  },
  started: {
    level: 'info',
    meaning:
      'The member is accepting client connections. Fields: `memberId`, `clusterId`, `clientAddress`, `peerAddress`, `version`, `index`, `term`, `revision`.',
  },
  ready: {
    level: 'info',
    meaning:
      'The cluster has a leader, so the member can serve all requests. `msg` matches the message that etcd logs when it is ready.',
  },
  recovered: {
    level: 'warn',
    meaning: 'The data directory was damaged, for example by a power failure, and was repaired.',
  },
  certificate_reloaded: {
    level: 'info',
    meaning: 'The certificate files have changed. New connections use the new files.',
  },
  certificate_problem: {
    level: 'warn',
    meaning:
      'Either a certificate expires soon, or the certificate files have changed and are now invalid. If the files are invalid, the member keeps using the previous certificates.',
  },
  handshake_refused: {
    level: 'warn',
    meaning: 'A TLS handshake failed. Logged at most once every 10 seconds.',
  },
  peer_port_exposed: {
    level: 'error',
    meaning: 'Clients need credentials, but the peer port accepts anyone on the network.',
  },
  peer_unverified: {
    level: 'warn',
    meaning:
      'A connection to another member works only because of `--peer-allow-plaintext`. Logged at most once every 10 seconds.',
  },
  login_failed: {
    level: 'warn',
    meaning:
      'A client sent a wrong username or password. Fields: `address`, `count`, and `user` if that user exists (never on a gateway). Repeats are added up in one line per minute. Beyond 50 pairs of user and address in a minute, the rest share a line with only `count`.',
  },
  audit: {
    level: 'info',
    meaning:
      'A client changed users, roles, authentication or membership, erased or compacted history, or started a backup. Fields: `action` (the protocol method), `user` (absent for an anonymous caller), `address` (`local` for a local backup or `ETCD_ROOT_PASSWORD`), `outcome` (`ok`, or `unknown` after an error such as a timeout) and, where they apply, `targetUser`, `role`, `permission`, `key`, `rangeEnd`, `memberId`, `peerAddress` and `revision`. A gateway logs `claimedUser` instead of `user` if another gateway issued the token. Rejected requests are not logged.',
  },
  slow_request: {
    level: 'warn',
    meaning:
      "A request took a second or longer, and doesn't wait by design as watches, locks and backups do. Fields: `method`, `durationMs`, `outcome` (`ok` or an error code), `address`, `count` and, where they apply, `user` or `claimedUser` (see `audit`), `key` and `rangeEnd` (for a transaction, its first range or else its first key). Repeats of a method, user and address are added up in one line per minute, which describes the slowest. Beyond 20 such combinations in a minute, the rest share one line.",
  },
  internal_error: {
    level: 'error',
    meaning: 'A request failed with an unexpected error. `err` contains the stack trace.',
  },
  log_lines_lost: {
    level: 'warn',
    meaning:
      'Log lines were dropped because the member could not write to standard output. `count` is the total since the member started, and `reason` explains the most recent loss.',
  },
  upstream_found: {
    level: 'info',
    meaning:
      'The gateway connected to a member of its upstream cluster. Fields: `endpoint`, `clusterId`, `version`.',
  },
  upstream_lost: {
    level: 'warn',
    meaning:
      'The gateway cannot reach any member of the upstream cluster. `msg` gives the reason for each endpoint. Logged when the problem starts, then once a minute.',
  },
  upstream_foreign: {
    level: 'warn',
    meaning:
      'An endpoint in `--upstream` belongs to a different cluster than the first endpoint that responded, so the gateway ignores it. Fields: `endpoint`, `clusterId`.',
  },
  upstream_replaced: {
    level: 'warn',
    meaning:
      'The upstream cluster was restored from a backup or has lost its data. The gateway resets its state, and its clients reload their keys.',
  },
  stopping: {
    level: 'info',
    meaning: 'The member is shutting down gracefully.',
  },
  failed: {
    level: 'fatal',
    meaning: 'The member could not start, or stopped because of an error.',
  },
} as const satisfies Record<string, EventKind<keyof Logger>>;

type ProcessEventName = keyof typeof processEventKinds;
type Fields = Readonly<Record<string, string | number>>;

/** Writes a line for each important event. Ordinary requests are not logged. */
export interface Log {
  member(event: MemberEvent): void;
  process(name: ProcessEventName, sentence: string, fields?: Fields): void;
  /** Logs an unexpected error with its stack trace. */
  internalError(thrown: unknown): void;
}

/**
 * Creates the logger for a member or gateway.
 * @param destination receives JSON lines. Defaults to standard output, which gets plain text if it
 * is a terminal.
 */
export function openLog(
  { name, logLevel }: { readonly name: string; readonly logLevel: LogLevel },
  destination?: { write(line: string): void },
): Log {
  // Do not create a silent pino logger: pino adds an exit handler to the process, which may belong
  // to another program.
  if (logLevel === 'silent') return wrapLogger(silentLogger, name);
  const settings = {
    level: logLevel,
    base: null,
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (level: string) => ({ level }) },
  };
  if (destination !== undefined) return wrapLogger(pino(settings, destination), name);
  const reportLost = ({ count, reason }: LostLines): void =>
    log.process('log_lines_lost', `${count} log lines were dropped: ${reason}`, {
      count,
      reason,
    });
  const isTerminal = isatty(1);
  // Write through `standardOutput`, because pino's own destination would retry a failed write
  // forever at exit.
  const write = (line: string): void => {
    const text = isTerminal ? formatForTerminal(line) : line;
    if (text !== undefined) standardOutput.write(text, reportLost);
  };
  const log = wrapLogger(pino(settings, { write }), name);
  return log;
}

/**
 * The log of `lockstep serve`, which prints the error that stops it to standard error. A terminal
 * would show that error twice, so the `failed` event is omitted there. JSON logs keep it.
 */
export function openServeLog(config: Parameters<typeof openLog>[0]): Log {
  const log = openLog(config);
  if (!isatty(1) || !isatty(2)) return log;
  return {
    ...log,
    process: (event, sentence, fields) => {
      if (event !== 'failed') log.process(event, sentence, fields);
    },
  };
}

const silentLogger: Logger = { info: () => {}, warn: () => {}, error: () => {} };

/** Returns a log that passes the events of a member to `logger`. */
export function wrapLogger(logger: Logger, member: string): Log {
  const write = (level: keyof Logger, fields: object, sentence: string): void => {
    const chosen = level === 'fatal' && logger.fatal === undefined ? 'error' : level;
    logger[chosen]?.({ member, ...fields }, sentence);
  };
  return {
    member: ({ name: event, sentence, fields }) =>
      write(memberEventKinds[event].level, { event, ...fields }, sentence),
    process: (event, sentence, fields = {}) =>
      write(processEventKinds[event].level, { event, ...fields }, sentence),
    internalError: (thrown) =>
      write(
        'error',
        { event: 'internal_error', err: thrown },
        'a request failed with an unexpected error',
      ),
  };
}

interface LogLine {
  readonly level: string;
  readonly time: string;
  readonly event: string;
  readonly msg: string;
  readonly before?: number;
  readonly err?: unknown;
}

const labels: Readonly<Record<string, string>> = {
  warn: 'warning: ',
  error: 'error: ',
  fatal: 'error: ',
};

/**
 * Formats a JSON log line as local time and message. Returns undefined for events not worth showing
 * on a terminal.
 */
export function formatForTerminal(line: string): string | undefined {
  const { level, time, event, msg, before, err }: LogLine = JSON.parse(line);
  if (event === 'cluster_version_raised' && before === 1) return undefined;
  const clock = new Date(time).toTimeString().slice(0, 'hh:mm:ss'.length);
  const cause = err === undefined ? '' : `\n${Object(err).stack ?? JSON.stringify(err)}`;
  return `${clock} ${labels[level] ?? ''}${sanitize(`${msg}${cause}`)}\n`;
}

/**
 * Neutralizes control characters. Messages quote input from peers and clients, which must not
 * control the terminal or forge log lines.
 */
function sanitize(text: string): string {
  return text.replace(/\p{Cc}/gu, (character) => (character === '\n' ? '\n  ' : '\ufffd'));
}
