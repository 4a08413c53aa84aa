import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AmbiguousError } from '@lockstep/client';
import { GuardedWrite, planOf } from '@lockstep/editing';
import { DocumentFile } from '@lockstep/editing/read';
import { createTestCluster } from '@lockstep/server/testing';
import { connect, startMember } from '../../test/support/members/clients.ts';

for (const [what, isChanged] of [
  ['is written', false],
  ['notices a change of any of its keys in the last moment', true],
] as const) {
  test(`a large change in a folder whose locks change all the time ${what}`, async (t) => {
    const cluster = await createTestCluster({ members: 1 });
    t.after(() => cluster.close());
    const [client, other] = [cluster.client(), cluster.client()];
    const { id: lease } = await other.leases.grant({ ttl: 60 });
    const writeOf = async (value) => {
      const names = Array.from({ length: 400 }, (_, at) => [`k${100 + at}`, value]);
      const bytes = Buffer.from(JSON.stringify(Object.fromEntries(names)));
      const file = new DocumentFile(bytes, 'json', 'a/');
      const comparison = await file.comparison(client, 'delete', () => {});
      return new GuardedWrite(client, await planOf(client, comparison, () => {}));
    };
    await (await writeOf('old')).run();
    const write = await writeOf('new');
    const txn = client.txn.bind(client);
    let attempts = 0;
    t.mock.method(client, 'txn', async (request) => {
      await other.put(`a/k300-lock/${++attempts}`, '', { lease });
      // Only the conditions of the transaction can notice this write.
      if (isChanged && !request.compare.some(({ wire }) => wire.prefix === 'a/'))
        await other.put('a/k450', 'other');
      return txn(request);
    });
    if (isChanged) await assert.rejects(write.run(), /a\/k450 was written/);
    else await write.run();
    assert.equal((await other.get('a/k100')).value, isChanged ? 'old' : 'new');
    assert.equal(attempts, 2);
  });
}

test('a change conflicts with a new type in its folder, but not with a change of another section', async (t) => {
  const cluster = await createTestCluster({ members: 1 });
  t.after(() => cluster.close());
  const client = cluster.client();
  const planned = async (prefix: string, text: string): Promise<GuardedWrite> => {
    const file = new DocumentFile(Buffer.from(text), 'yaml', prefix);
    const comparison = await file.comparison(client, 'keep', () => {});
    return new GuardedWrite(client, await planOf(client, comparison, () => {}));
  };
  await (await planned('d/', '{a: {n: 1}, b: {n: 1}}')).run();
  for (const write of [await planned('d/a/', 'm: 1'), await planned('d/b/', 'm: 1')])
    await write.run();
  const number = await planned('d/a/', 'n: 2');
  await (await planned('d/a/', 'n: "1"')).run();
  await assert.rejects(number.run(), /d\/a\/.lockstep-document was written/);
  assert.equal(number.progress(new AmbiguousError('late')), 'the change may have been written');
});

test('a change is not written to a store that has lost its data, and has the same revisions again', async (t) => {
  const old = await startMember(t);
  old.historyId = '1';
  old.put('a/color', 'blue');
  const client = connect(t, old);
  const file = new DocumentFile(Buffer.from('color: mine'), 'yaml', 'a/');
  const plan = await planOf(client, await file.comparison(client, 'keep', () => {}), () => {});
  const next = await old.replace({ historyId: '2' });
  t.after(() => next.stop());
  next.put('a/color', 'theirs');
  await assert.rejects(new GuardedWrite(client, plan).run(), /lost its data/);
  assert.equal((await client.get('a/color')).value, 'theirs');
});
