import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client, op } from '@lockstep/client';
import { startMember } from '@lockstep/server';

// The member and its clients share this process's event loop, so the order depends on iterations,
// not on time.
test('new connections and small reads are answered while many long reads take their turns', async (t) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'lockstep-member-'));
  t.after(() => rmSync(dataDir, { recursive: true, force: true }));
  const settings = { dataDir, listen: '127.0.0.1:0', walSegmentBytes: 1024 * 1024 };
  await using member = await startMember(settings);
  await using client = new Client({ endpoints: member.clientAddress, callTimeoutMs: 120_000 });
  for (let group = 0; group < 100; group++) {
    const success = Array.from({ length: 100 }, (_, at) => op.put(`keys/${group}/${at}`, ''));
    await client.txn({ success });
  }

  let finished = 0;
  const longReads = Array.from({ length: 200 }, async () => {
    const { count } = await client.range({ prefix: 'keys/' }, { countOnly: true });
    finished++;
    return count;
  });
  const probe = () =>
    new Promise((resolve, reject) => {
      const url = `http://${member.clientAddress}/livez`;
      const request = get(url, { agent: false }, (response) => {
        resolve(response.resume().statusCode);
      });
      request.on('error', reject);
    });
  const statuses = await Promise.all(Array.from({ length: 30 }, probe));
  assert.deepEqual(new Set(statuses), new Set([200]));
  assert.equal((await client.range({ prefix: 'keys/1/1' })).count, 11);
  assert.equal(finished, 0);
  assert.deepEqual(new Set(await Promise.all(longReads)), new Set([10_000]));
});
