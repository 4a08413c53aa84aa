/** Describes clients for the CLI and the console. What a client calls itself is untrusted text. */

import {
  arrayFromBytes,
  type ByteString,
  bytesFromWire,
  type ClientIdentity,
  type ClientInfo,
  type MissingMember,
} from '@lockstep/client/internal/protocol';
import { printable, printableText } from './printable.ts';

/** For example `billing.js on web-1, pid 812`. */
export function programText({ program, host, pid, isBrowser }: ClientIdentity): string {
  if (isBrowser) return 'browser';
  const place = `${host === undefined ? '' : ` on ${host}`}${pid === undefined ? '' : `, pid ${pid}`}`;
  return printableText((program ?? 'unnamed program') + place);
}

export function requestText({ lastRequest }: ClientInfo): string {
  if (lastRequest === undefined) return '-';
  const { method, key } = lastRequest;
  if (key === undefined) return method;
  return `${method} ${printable(arrayFromBytes(bytesFromWire(key) ?? ('' as ByteString)))}`;
}

export function watchesText({ watchCount, watches: [slowest] }: ClientInfo): string {
  return slowest?.behind ? `${watchCount} (${slowest.behind} revisions behind)` : `${watchCount}`;
}

const missingTexts: Readonly<Record<MissingMember['reason'], string>> = {
  no_response: 'did not respond',
  too_old: 'runs an older version, which cannot list its clients',
  too_many: 'has too many clients to list them all',
};

export function missingMemberText({ name, reason }: MissingMember): string {
  return `member ${printableText(name)} ${missingTexts[reason]}`;
}
