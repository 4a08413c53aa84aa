/** Describes clients for the CLI and the console. What a client calls itself is untrusted text. */

import {
  arrayFromBytes,
  type ByteString,
  bytesFromWire,
  type ClientIdentity,
  type ClientInfo,
  type ClusterWideResult,
  type MissingMember,
} from '@lockstep/client/internal/protocol';
import { printable, printableText } from './printable.ts';
import type { JudgedReader } from './reader-status.ts';

/** For example `billing.js on web-1, pid 812`. */
export function programText(client: ClientIdentity & Partial<Pick<ClientInfo, 'api'>>): string {
  const { program, host, pid } = client;
  if (client.isBrowser) return 'browser';
  // Every gRPC library names itself, but Lockstep's own client of etcd's API doesn't.
  if (client.api === 'grpc' && program === undefined) return 'gateway or migration';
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

/** Returns a sentence for each place whose clients a result may lack. */
export function blindSpotsOf({
  missing,
  isGateway,
  gateways = 0,
}: ClusterWideResult & { readonly gateways?: number }): string[] {
  return [
    ...missing.map(({ name, reason }) => `member ${printableText(name)} ${missingTexts[reason]}`),
    ...(isGateway ? ['this endpoint is a gateway, which knows only its own clients'] : []),
    ...(gateways > 0 ? ['a gateway watches the folder, and members cannot see its readers'] : []),
  ];
}

export function readerStatusText({ status, staleReason, rejectedKeys = [] }: JudgedReader): string {
  if (status === 'rejected')
    return `rejects ${rejectedKeys.map(printableText).join(', ') || 'a key that you cannot read'}`;
  if (staleReason === undefined) return status === 'current' ? 'up to date' : 'behind';
  return `${status === 'current' ? 'stale' : 'behind'} (${staleReason})`;
}
