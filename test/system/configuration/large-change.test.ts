import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op } from '@lockstep/client';
import { limits } from '@lockstep/client/internal/protocol';
import { releasedCommand } from '../../released/build.ts';
import { noHistory } from '../../released/history.ts';
import { planMembers, RealCluster } from '../../support/processes/real-cluster.ts';
import { Folders } from './folders.ts';

const documentOf = (count: number, value: string): Record<string, string> =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, value]));

test('a change of 10,000 keys is one revision, also for the members of the latest release in the cluster', {
  skip: noHistory,
}, async (t) => {
  const command = await releasedCommand();
  const plans = await planMembers(3, []);
  const cluster = new RealCluster(
    plans.map((plan, at) => (at === 0 ? plan : { ...plan, command })),
  );
  t.after(() => cluster.kill());
  await cluster.start();
  const [recent, old] = cluster.endpoints.map((address) => new Folders(address)) as [
    Folders,
    Folders,
  ];
  t.after(() => Promise.all([recent.client.close(), old.client.close()]));
  const revisions = async (prefix: string): Promise<number> =>
    new Set(Object.values(await old.revisions(prefix))).size;

  await t.test('with 3 MB', async () => {
    const document = documentOf(10_000, 'v'.repeat(300));
    await recent.import(document, 'a/', '--keys-only');
    assert.equal(await revisions('a/'), 1);
    assert.deepEqual(await old.document('a/'), document);
  });

  await t.test('a schema never sees a part of it', async () => {
    await recent.succeed('schema', 'set', 's/', recent.file('json', '{"required": ["k0", "k99"]}'));
    await recent.import(documentOf(300, 'v'), 's/', '--keys-only');
    assert.equal(await revisions('s/'), 1);
  });

  await t.test('through a released member', async () => {
    await old.import(documentOf(300, 'v'), 'b/', '--keys-only');
    assert.equal(await revisions('b/'), 1);
  });

  await t.test('a large transaction has limits of its own', async () => {
    const puts = (count: number) => Array.from({ length: count }, (_, at) => op.put(`c/${at}`, ''));
    for (const [success, code] of [
      [puts(limits.largeTxnWritesMax + 1), 'too_many_operations'],
      [[...puts(200), op.put('c/0', '')], 'duplicate_key'],
      [[op.put('c/0', 'v'.repeat(limits.requestBytesMax))], 'request_too_large'],
      [[op.delete({ prefix: 'a/' })], 'invalid_params'],
      [[...puts(1), op.get('a/k0')], 'invalid_params'],
    ] as const) {
      await assert.rejects(recent.client.txn({ success, large: true }), { code });
    }
    await assert.rejects(recent.client.txn({ success: puts(129) }), {
      code: 'too_many_operations',
    });
    assert.equal(await revisions('c/'), 0);
  });
});
