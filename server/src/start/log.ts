import { isatty } from 'node:tty';
import pino from 'pino';
import type { LogLevel } from '../config/config.ts';
import { type LostLines, standardOutput } from '../io/process-output.ts';
import { type EventKind, type MemberEvent, memberEventKinds } from '../member/events.ts';

/**
 * The logger of an embedded member, such as a `pino` logger or `console`. Each call receives the fields of an
 * event, including the event name and the member name, and a message.
 */
export interface Logger {
  /** Optional: without `debug`, debug messages are dropped; without `fatal`, `error` is used. */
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
    meaning:
      'The member asked the DNS for the members of the cluster, and got no answer. The member will ask again.',
  },
  dns_answered: {
    level: 'info',
    meaning: 'The member found the members of the cluster in the DNS, using `--discovery-srv`.',
  },
  started: {
    level: 'info',
    meaning:
      'The member now accepts clients. Fields: `memberId`, `clusterId`, `clientAddress`, `peerAddress`, `version`, `index`, `term`, `revision`.',
  },
  ready: {
    level: 'info',
    meaning:
      'The cluster has a leader, so the member can answer all requests. `msg` is the same sentence that etcd logs when it is ready.',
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
    meaning: 'A TLS handshake failed. Logged at most once in 10 seconds.',
  },
  internal_error: {
    level: 'error',
    meaning: 'A request failed with an unexpected error. `err` has the stack trace.',
  },
  log_lines_lost: {
    level: 'warn',
    meaning:
      'Earlier log lines are missing, because the member could not write to standard output. `count` is the number of lines lost since the member started. `reason` says why the last of these lines was lost.',
  },
  upstream_found: {
    level: 'info',
    meaning:
      'The gateway has reached a member of the upstream cluster, which is the cluster behind the gateway. Fields: `endpoint`, `clusterId`, `version`.',
  },
  upstream_lost: {
    level: 'warn',
    meaning:
      'No member of the upstream cluster answers the gateway. `msg` gives the reason for each endpoint. Logged when the problem begins, and then once a minute.',
  },
  upstream_foreign: {
    level: 'warn',
    meaning:
      'An endpoint in `--upstream` belongs to a different cluster than the endpoint that answered first. The gateway does not use the endpoint of the different cluster. Fields: `endpoint`, `clusterId`.',
  },
  upstream_replaced: {
    level: 'warn',
    meaning:
      'The upstream cluster was restored from a backup or has lost its data. The gateway starts over, and its clients read their keys again.',
  },
  stopping: {
    level: 'info',
    meaning: 'The member is stopping as requested.',
  },
  failed: {
    level: 'fatal',
    meaning: 'The member could not start, or stopped because of an error.',
  },
} as const satisfies Record<string, EventKind<keyof Logger>>;

type ProcessEventName = keyof typeof processEventKinds;
type Fields = Readonly<Record<string, string | number>>;

/** Writes a line for each important event. Single requests are not logged. */
export interface Log {
  member(event: MemberEvent): void;
  process(name: ProcessEventName, sentence: string, fields?: Fields): void;
  /** Logs an unexpected error with its stack trace. */
  internalError(thrown: unknown): void;
}

/** @param destination receives lines of JSON; by default standard output, which gets sentences if it is a terminal. */
export function openLog(
  { name, logLevel }: { readonly name: string; readonly logLevel: LogLevel },
  destination?: { write(line: string): void },
): Log {
  // Do not create a silent pino logger: pino adds an exit handler to the process, which may belong to another program.
  if (logLevel === 'silent') return logOver(silence, name);
  const settings = {
    level: logLevel,
    base: null,
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (level: string) => ({ level }) },
  };
  if (destination !== undefined) return logOver(pino(settings, destination), name);
  const reportLost = ({ count, reason }: LostLines): void =>
    log.process('log_lines_lost', `${count} lines of the log were lost: ${reason}`, {
      count,
      reason,
    });
  const isTerminal = isatty(1);
  // The destination of pino itself would retry a failed write forever when the process exits.
  const write = (line: string): void => {
    const text = isTerminal ? sentenceOf(line) : line;
    if (text !== undefined) standardOutput.write(text, reportLost);
  };
  const log = logOver(pino(settings, { write }), name);
  return log;
}

const silence: Logger = { info: () => {}, warn: () => {}, error: () => {} };

/** Returns a log that passes the events of a member to `logger`. */
export function logOver(logger: Logger, member: string): Log {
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

/** Returns the local time and the sentence of a line of JSON, or undefined if the event is no news for a person. */
export function sentenceOf(line: string): string | undefined {
  const { level, time, event, msg, before, err }: LogLine = JSON.parse(line);
  if (event === 'cluster_version_raised' && before === 1) return undefined;
  const clock = new Date(time).toTimeString().slice(0, 'hh:mm:ss'.length);
  const cause = err === undefined ? '' : `\n${Object(err).stack ?? JSON.stringify(err)}`;
  return `${clock} ${labels[level] ?? ''}${printable(`${msg}${cause}`)}\n`;
}

/** Sentences quote other members and clients, which must neither control the terminal nor imitate a line of the log. */
function printable(text: string): string {
  return text.replace(/\p{Cc}/gu, (character) => (character === '\n' ? '\n  ' : '\ufffd'));
}
