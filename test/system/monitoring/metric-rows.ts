import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { TestAuthority } from '../../support/certificates.ts';
import {
  amountOf,
  type MeasuredMember,
  oneMember,
  type Page,
} from '../../support/members/measured-member.ts';

type Labels = Record<string, string>;

/** A metric whose value must rise or, with `down`, fall. `labels` limits it to some samples. */
export interface Moved {
  readonly name: string;
  readonly labels?: Labels;
  readonly down?: boolean;
  readonly value?: (page: Page) => number;
}

type Measured = Pick<MeasuredMember, 'scrape' | 'until'>;

/** The lost output, split brain and peer port tests change the first metrics. */
export const covered = new Set([
  'lockstep_log_lines_lost_total',
  'lockstep_other_store_members',
  'lockstep_peer_port_exposed',
]);
export const seen = new Set<string>();

export function note(page: Page): Page {
  for (const name of page.keys()) seen.add(name);
  return page;
}

/** Defines a test: `cause` changes each of the metrics of `member`. */
export function moves(
  metrics: readonly (string | Moved)[],
  by: string,
  { member, cause }: { member: () => Measured; cause: () => Promise<unknown> },
): void {
  const all = metrics.map((metric) => (typeof metric === 'string' ? { name: metric } : metric));
  for (const { name } of all) covered.add(name);
  test(`${all.map(({ name }) => name).join(', ')}: changed by ${by}`, async () => {
    const read = ({ name, labels, value }: Moved, page: Page): number =>
      value?.(page) ?? amountOf(page, name, labels);
    const one = member();
    const first = note(await one.scrape());
    await cause();
    for (const metric of all) {
      const from = read(metric, first);
      const moved = (page: Page): boolean =>
        metric.down === true ? read(metric, page) < from : read(metric, page) > from;
      note(await one.until(moved, `${metric.name} is still ${from}`));
    }
  });
}

/** Defines a test for a metric with a constant value. */
export function shows(name: string, what: string, check: () => Promise<void>): void {
  covered.add(name);
  test(`${name} shows ${what}`, check);
}

/** Defines a test: a call of etcd's JSON gateway is counted in the gRPC metrics. */
export function etcdCallMoves(member: () => Measured & { readonly address: string }): void {
  moves(
    [
      'grpc_server_started_total',
      'grpc_server_handled_total',
      'grpc_server_handling_seconds',
      'etcd_network_client_grpc_received_bytes_total',
      'etcd_network_client_grpc_sent_bytes_total',
    ],
    'a call of the etcd API',
    {
      member,
      cause: () =>
        fetch(`http://${member().address}/v3/kv/range`, { method: 'POST', body: '{"key":"YQ=="}' }),
    },
  );
}

export function showsExpiry(): void {
  const names = ['start', 'expiration'].map(
    (event) => `lockstep_certificate_${event}_timestamp_seconds`,
  );
  for (const name of names) covered.add(name);
  test(`${names.join(' and ')} show the validity of a certificate`, async (t) => {
    const authority = new TestAuthority(t);
    const validTo = new Date('2099-01-01T00:00:00Z');
    const { cert, ...files } = authority.issue('member', { validTo });
    const { certFile: peerCertFile, keyFile: peerKeyFile } = files;
    const member = oneMember({ peerCertFile, peerKeyFile, peerTrustedCaFile: authority.caFile });
    await member.start();
    t.after(() => member.stop());
    const labels = { port: 'peer', certificate: 'own' };
    const scraped = note(await member.scrape());
    assert.deepEqual(
      names.map((name) => amountOf(scraped, name, labels)),
      [Date.parse(new X509Certificate(cert).validFrom) / 1_000, validTo.getTime() / 1_000],
    );
  });
}
