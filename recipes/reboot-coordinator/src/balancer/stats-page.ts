/**
 * Reads the servers from HAProxy's stats page, in the CSV format described in its management guide.
 */
import { unescape as unescapeQuery } from 'node:querystring';
import { LinkedController, parseAddress } from '@lockstep/client/internal';
import { PolicyError } from '../policy/policy-error.ts';
import { maskPassword } from '../policy/records/policy-settings.ts';
import { oneLine } from '../system/format-text.ts';
import { httpRequest, isSuccess, reasonOf, textOf } from '../system/http-request.ts';
import { plainAddress } from './tcp-connections.ts';

export interface ServerRow {
  readonly backend: string;
  readonly name: string;
  /**
   * The server's address; undefined without `stats show-legends`. The port is 0 if HAProxy uses the
   * port that the client connected to.
   */
  readonly address: { readonly host: string; readonly port: number } | undefined;
  /**
   * `UP`, `UP 1/3`, `no check`, `DOWN`, `NOLB`, `DRAIN (agent)`, `MAINT (resolution)` and so on.
   */
  readonly status: string;
  readonly weight: number;
  readonly isBackup: boolean;
  /** The number of open or queued requests. */
  readonly requests: number;
  /** The number of requests since HAProxy started. */
  readonly total: number;
  /** The current HAProxy process's connections to the server, including idle ones. */
  readonly connections: number;
  /** The result of the last health check, such as `L7TOUT`. */
  readonly check: string;
  /** The result of the last `agent-check`; empty if there is none. */
  readonly agent: string;
}

export type PageResult =
  /** `from` is the IP address that served the page. */
  | { readonly kind: 'read'; readonly from: string; readonly rows: readonly ServerRow[] }
  | { readonly kind: 'unreadable'; readonly why: string };

const answerMsMax = 5_000;
/** The maximum size of a stats page, which is enough for 30,000 servers. */
const mebibytesMax = 16;

/** @throws PolicyError unless the string is an HTTP or HTTPS URL. */
export function pageUrl(text: string): URL {
  if (/^https?:\/\/[^/?#\s]\S*$/.test(text) && URL.canParse(text)) return new URL(text);
  // Don't quote a malformed URL that may contain a password, because masking could miss it.
  const what = text.includes('@') ? 'it' : `"${oneLine(text, 200)}"`;
  throw new PolicyError(
    `${what} is not a valid stats page URL, such as http://10.0.0.1:8404/; percent-encode special characters in a password (/ as %2F, # as %23, ? as %3F, a space as %20)`,
  );
}

/** Returns the hostname or address, without IPv6 brackets. */
export function hostOfPage(page: string): string {
  return new URL(page).hostname.replace(/^\[|\]$/g, '');
}

export function portOfPage(page: string): number {
  const { port, protocol } = new URL(page);
  return Number(port || (protocol === 'https:' ? 443 : 80));
}

/** Fetches and parses a stats page. Returns `unreadable` on errors instead of rejecting. */
export async function readPage(page: string, signal: AbortSignal): Promise<PageResult> {
  const limited = new LinkedController(signal);
  const late = setTimeout(() => limited.abort(), answerMsMax);
  try {
    const url = pageUrl(page);
    const headers = authHeadersOf(url);
    const response = await httpRequest(csvUrl(url), { headers, signal: limited.signal });
    if (!isSuccess(response)) throw new Error(statusText(response.statusCode));
    const from = plainAddress(response.socket.remoteAddress ?? '');
    return { kind: 'read', from, rows: parseServers(await textOf(response, mebibytesMax)) };
  } catch (error) {
    const why = limited.signal.aborted
      ? `no response within ${answerMsMax / 1_000} s`
      : reasonOf(error);
    return { kind: 'unreadable', why: `cannot read ${maskPassword(page)}: ${oneLine(why, 200)}` };
  } finally {
    clearTimeout(late);
    limited.abort();
  }
}

function statusText(status: number | undefined): string {
  const advice =
    status === 401 ? '; include the credentials in the URL, as in http://NAME:PASSWORD@HOST' : '';
  return `HTTP ${status}${advice}`;
}

function authHeadersOf({ username, password }: URL): Record<string, string> {
  if (username === '' && password === '') return {};
  // Unlike decodeURIComponent, this accepts a single percent sign.
  const credentials = unescapeQuery(`${username}:${password}`);
  return { authorization: `Basic ${Buffer.from(credentials).toString('base64')}` };
}

/**
 * Returns the URL of the page's CSV form. HAProxy reads options from the end of the URL, even after
 * a query such as `?stats`.
 */
function csvUrl({ origin, pathname, search }: URL): URL {
  return new URL(`${origin}${pathname}${search};csv`);
}

/**
 * Parses the server rows of a CSV stats page.
 * @throws Error if the text is truncated or isn't a stats page.
 */
export function parseServers(csv: string): ServerRow[] {
  if (!csv.startsWith('# pxname,svname,')) throw new Error('not an HAProxy stats page');
  if (!csv.endsWith('\n')) throw new Error('the page is truncated');
  const [head = '', ...lines] = csv.slice(2).trimEnd().split('\n');
  const columns = new Map(head.split(',').map((name, at) => [name, at]));
  return lines.flatMap((line): ServerRow[] => {
    const cells = cellsOf(line);
    const text = (column: string): string => cells[columns.get(column) ?? -1] ?? '';
    const sum = (...names: string[]): number =>
      names.reduce((total, name) => total + (Number(text(name)) || 0), 0);
    // Strip the asterisk with which HAProxy marks a check in progress.
    const result = (column: string): string => text(column).replace('* ', '');
    if (text('type') !== '2') return [];
    return [
      {
        backend: text('pxname'),
        name: text('svname'),
        address: parseAddress(text('addr')),
        status: text('status'),
        weight: sum('weight'),
        isBackup: sum('bck') > 0,
        requests: sum('scur', 'qcur'),
        total: sum('stot'),
        connections: sum('srv_icur') + Math.max(sum('used_conn_cur'), sum('scur')),
        check: result('check_status'),
        agent: result('agent_status'),
      },
    ];
  });
}

/**
 * Splits a CSV line. Quoted cells, such as the description of a failed check, become empty because
 * none of them is needed.
 */
function cellsOf(line: string): string[] {
  return line.replace(/"[^"]*"/g, '').split(',');
}
