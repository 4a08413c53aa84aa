/**
 * Parses and edits a file of nginx `server` lines. A comment distinguishes our `down` from an
 * operator's, and preserves the reason across restarts.
 */
import { oneLine } from '../system/format-text.ts';

export type Mark = 'drained' | 'failing';

export interface Server {
  /** A hostname or an address, with brackets for IPv6. */
  readonly host: string;
  /** Whether an operator has marked it `down` or `drain`. */
  readonly isDisabled: boolean;
  readonly mark: Mark | undefined;
  /** The operator's text before the semicolon. */
  readonly directive: string;
  /** The operator's text after the semicolon. */
  readonly comment: string;
}

/** One entry per line. Comments and blank lines are strings. */
export type ServerList = readonly (Server | string)[];

const serversMax = 1_000;
const serverLine = /^(\s*server\s[^;#{}"'\\]+);(?: # lockstep: (drained|failing))?(\s*(?:#.*)?)$/s;
const tcpAddress = /^([\w.-]+|\[[\da-f:.]+\])(?::\d{1,5})?$/i;

/** @throws Error that names the first invalid line. */
export function parseServerList(text: string, path: string): ServerList {
  const list = text
    .split('\n')
    .map((line, at) => (/^\s*(#|$)/.test(line) ? line : parseServer(line, `${path}:${at + 1}`)));
  const count = serversIn(list).length;
  if (count === 0 || count > serversMax)
    throw new Error(`${path} must list 1 to ${serversMax} servers, but lists ${count}`);
  return list;
}

function parseServer(line: string, place: string): Server {
  const [, written, mark, comment = ''] = serverLine.exec(line) ?? [];
  if (written === undefined)
    throw new Error(
      `${place}: expected one server per line, such as "server 10.0.1.1:8080;", but found "${oneLine(line, 100)}"`,
    );
  const directive = mark === undefined ? written : written.replace(/(.*)\sdown(?=\s|$)/, '$1');
  const [, address = '', ...parameters] = directive.trim().split(/\s+/);
  const [, host] = tcpAddress.exec(address) ?? [];
  if (host === undefined || !URL.canParse(`http://${address}`))
    throw new Error(
      `${place}: "${oneLine(address, 100)}" is not a valid HOST:PORT; a server without an agent belongs in the upstream block`,
    );
  const isDisabled = parameters.includes('down') || parameters.includes('drain');
  return { host, isDisabled, mark: mark as Mark | undefined, directive, comment };
}

export function serversIn(list: ServerList): Server[] {
  return list.filter((line) => typeof line !== 'string');
}

export function isUp({ isDisabled, mark }: Server): boolean {
  return !isDisabled && mark === undefined;
}

/**
 * Fails open: if no server would be left, the failing ones stay up, since only their agents may be
 * down.
 */
export function withMarks(
  list: ServerList,
  markOf: (host: string) => Mark | undefined,
): ServerList {
  const hasHealthy = serversIn(list).some((one) => isUp({ ...one, mark: markOf(one.host) }));
  return list.map((line) => {
    if (typeof line === 'string') return line;
    const mark = markOf(line.host);
    const isUnmarked = line.isDisabled || (mark === 'failing' && !hasHealthy);
    return { ...line, mark: isUnmarked ? undefined : mark };
  });
}

export function formatServerList(list: ServerList): string {
  const format = ({ directive, mark, comment }: Server): string =>
    `${directive}${mark === undefined ? ';' : ` down; # lockstep: ${mark}`}${comment}`;
  return list.map((line) => (typeof line === 'string' ? line : format(line))).join('\n');
}
