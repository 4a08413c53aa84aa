import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GuardedWrite, planOf } from '@lockstep/editing';
import { DocumentFile } from '@lockstep/editing/read';
import { createTestCluster } from '@lockstep/server/testing';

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
      const comparison = await file.comparison(client, true, () => {});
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
