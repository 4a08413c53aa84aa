import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startCluster } from '../../test/support/contests/contenders.ts';
import { cell, newPage } from '../src/session/hold-table.ts';
import { LeaseRenewer } from '../src/session/lease-renewer.ts';

for (const [what, until, count] of [
  ['warns once of a long block', Infinity, 1],
  ['does not warn of a block within maxMs', 3_600_000, 0],
] as const) {
  test(`the lease renewer ${what}`, async (t) => {
    const cluster = await startCluster(t, 1);
    const client = cluster.client();
    const { id: leaseId } = await client.leases.grant({ ttl: 10, id: String(0x12345678) });
    const entry = `db/12345678.mutex-${'a'.repeat(21)}`;
    const { header } = await client.put(entry, '', { lease: leaseId });
    const warnings: string[] = [];
    const host = {
      clock: client.clock,
      renewers: new Set<LeaseRenewer>(),
      connect: () => client,
      report() {},
      warn: (text: string) => warnings.push(text),
    };
    const renewer = new LeaseRenewer(host, { leaseId, ttlMs: 10_000, handoverDelayMs: 0 });
    t.after(() => renewer.stop());
    const page = newPage(false);
    [page[cell.token], page[cell.until], page[cell.silenceMs]] = [header.revision, until, Infinity];
    renewer.handle({ kind: 'page', page });
    renewer.handle({ kind: 'beat' });
    await cluster.advance(300_000);
    assert.equal(warnings.length, count);
    for (const text of warnings) assert.match(text, /blocked for 6\d s, .* still holds "db";/);
  });
}
