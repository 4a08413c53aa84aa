/** The latest release commits entries that exhaust its heap, and replays them at each start. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { releasedCommand } from '../../released/build.ts';
import { noHistory } from '../../released/history.ts';
import { until } from '../../support/processes/processes.ts';
import { MemberProcess, planMembers } from '../../support/processes/real-cluster.ts';
import { contents } from '../limits/sizing/contents.ts';
import { allKeys, post } from '../limits/sizing/requests.ts';

const keysOnly = { request_range: { ...allKeys, keys_only: true } };
const cases = {
  'a transaction with a hundred ranges': {
    heap: '--max-old-space-size=256 --max-semi-space-size=4',
    batches: 15,
    request: [
      '/v3/kv/txn',
      { success: [{ request_put: { key: 'YQ==' } }, ...Array(100).fill(keysOnly)] },
    ],
    keysLeft: 30_001,
  },
  'the deletion of a full store': {
    heap: '--max-old-space-size=512 --max-semi-space-size=8',
    batches: Infinity,
    request: ['/v3/kv/deleterange', allKeys],
    keysLeft: 0,
  },
};

for (const [name, { heap, batches, request, keysLeft }] of Object.entries(cases)) {
  test(`a directory that crashes the latest release with ${name} opens`, {
    skip: noHistory,
  }, async (t) => {
    const [plan] = await planMembers(1, []);
    const member = new MemberProcess({ ...plan, variables: { NODE_OPTIONS: heap } });
    t.after(() => member.kill());
    const send = (path, body) => post(member.address, path, body);
    const released = await releasedCommand();
    await member.run(released);
    for (let batch = 0; batch < batches; batch++) {
      if ((await contents['small keys'].write(send, batch)).status === 507) break;
    }
    await send(...request);
    const withinMs = 300_000;
    await member.program.ended(withinMs);
    member.start(released);
    await member.program.ended(withinMs);
    assert.match(member.program.stderr, /heap out of memory/);

    member.start();
    const isWritten = async () =>
      (await send('/v1/kv.put', { key: 'b', value: '' })).status === 200;
    await until('a write is accepted', isWritten, { withinMs, describe: member.describe });
    assert.equal((await member.status()).keys, keysLeft + 1);
  });
}
