import { createSocket } from 'node:dgram';
import dns from 'node:dns';
import type { TestContext } from 'node:test';

/** `host:port` of each SRV record of a name; `fails` for the answer SERVFAIL. */
export type DnsRecords = Record<string, readonly string[] | 'fails'>;

export interface DnsServer {
  /** Can be changed at any time. Other names do not exist. */
  records: DnsRecords;
  /** The names in all queries. */
  readonly queries: readonly string[];
}

const srv = 33;
const [noError, serverFailure, noSuchName] = [0, 2, 3];

/**
 * Starts a DNS server on loopback, and makes this process use it instead of that of the system for
 * SRV records.
 */
export async function useDnsServer(t: TestContext, records: DnsRecords): Promise<DnsServer> {
  const queries: string[] = [];
  const server = { records, queries };
  const socket = createSocket('udp4', (query, { port, address }) => {
    const name = nameIn(query);
    queries.push(name);
    socket.send(answer(query, server.records[name]), port, address);
  });
  await new Promise<void>((resolve) => socket.bind(0, '127.0.0.1', resolve));
  // Stays set after the test, so that a late query cannot reach the server of the system.
  dns.setServers([`127.0.0.1:${socket.address().port}`]);
  t.after(() => socket.close());
  return server;
}

function nameIn(query: Buffer): string {
  const labels: string[] = [];
  let at = 12;
  for (let length = query[at] ?? 0; length > 0; length = query[at] ?? 0) {
    labels.push(query.toString('latin1', at + 1, at + 1 + length));
    at += 1 + length;
  }
  return labels.join('.').toLowerCase();
}

/** RFC 1035, section 4.1, and RFC 2782. */
function answer(query: Buffer, found: DnsRecords[string] | undefined): Buffer {
  const questionEnd = query.indexOf(0, 12) + 5;
  const entries = Array.isArray(found) ? found : [];
  const code = found === undefined ? noSuchName : found === 'fails' ? serverFailure : noError;
  return Buffer.concat([
    query.subarray(0, 2),
    words(0x8180 + code, 1, entries.length, 0, 0),
    query.subarray(12, questionEnd),
    ...entries.map(srvRecord),
  ]);
}

function srvRecord(entry: string): Buffer {
  const [host = '', port] = entry.split(':');
  const labels = host.split('.').filter(Boolean);
  const target = [...labels.flatMap((label) => [label.length, ...Buffer.from(label)]), 0];
  // A pointer to the name in the question, then type, class, TTL, length, priority, weight and
  // port.
  const fields = words(0xc00c, srv, 1, 0, 0, 6 + target.length, 0, 0, Number(port));
  return Buffer.concat([fields, Buffer.from(target)]);
}

function words(...values: readonly number[]): Buffer {
  return Buffer.from(values.flatMap((value) => [value >> 8, value & 0xff]));
}
