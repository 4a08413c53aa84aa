import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Auth, Client, Session } from '@lockstep/client';
import { Mutex } from '@lockstep/locks';
import { startCluster } from '../../support/processes/real-cluster.ts';

const rounds = 200;

/** Resolves once the request is in the queue. */
async function queue(source, name) {
  let granted: Promise<unknown>;
  await new Promise((onQueued) => {
    granted = new Mutex(source, name).acquire({ onQueued }).catch((error) => error);
  });
  return { granted };
}

for (const credentials of [undefined, { name: 'root', password: 'secret' }]) {
  test(`a waiter whose lease was revoked never gets the mutex, ${credentials ? 'with' : 'without'} authentication`, async (t) => {
    const cluster = await startCluster(t, 3);
    const { endpoints } = cluster;
    if (credentials !== undefined) {
      await using admin = new Client({ endpoints });
      const auth = new Auth(admin);
      await auth.addUser(credentials.name, credentials.password);
      await auth.grantRole(credentials.name, 'root');
      await auth.enable();
    }
    const { leader } = await cluster.leader();
    const [follower, lagging] = cluster.members.filter((member) => member !== leader);
    const clients = [leader, follower, lagging].map(
      ({ address }) => new Client({ endpoints: address, learnEndpoints: false, auth: credentials }),
    );
    try {
      const started = [];
      for (let round = 0; round < rounds; round++) {
        const [first, second, third] = [round % 2, 2, 1 - (round % 2)].map((at) => clients[at]);
        const name = `lock-${round}`;
        const session = await Session.open(second);
        const held = await new Mutex(first, name).acquire();
        const revoked = await queue(session, name);
        const next = await queue(third, name);
        // The waiter's member then hears of the revocation and the release together.
        lagging.pause();
        await third.leases.revoke(session.leaseId);
        await held.release();
        lagging.resume();
        if (!((await revoked.granted) instanceof Error)) started.push(round);
        assert.equal(await (await next.granted).release(), true);
        await session.close();
      }
      assert.deepEqual(started, []);
    } finally {
      await Promise.all(clients.map((client) => client.close({ drainMs: 0 })));
    }
  });
}
