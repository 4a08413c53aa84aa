import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@lockstep/client';
import { startBehindNetwork } from '../../support/processes/real-cluster.ts';

/** For a run of minutes, use `node --test`, because `npm test` would stop this file earlier. */
const seconds = Number(process.env.LOCKSTEP_RESET_SECONDS ?? 5);

test('a follower whose link to the leader is reset every second causes no election, and its writes continue', async (t) => {
  const cluster = await startBehindNetwork(t);
  const before = await cluster.leader();
  const follower = cluster.others(before.leader)[0] ?? assert.fail();
  await using client = new Client({
    endpoints: follower.address,
    learnEndpoints: false,
    // The member waits 5 s for a write that was lost.
    callTimeoutMs: 4_500,
  });
  let resets = 0;
  for (let second = 0; second < seconds; second++) {
    resets += cluster.network?.reset(follower.name, before.leader.name) ?? 0;
    await Promise.all([client.put('counter', String(second)), sleep(1_000)]);
  }
  t.diagnostic(`${resets} connections were reset in ${seconds} rounds`);
  assert.ok(resets >= seconds);
  assert.equal((await client.get('counter'))?.version, seconds);
  assert.equal((await cluster.leader()).term, before.term);
});
