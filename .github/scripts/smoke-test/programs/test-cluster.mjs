import { createTestCluster } from 'lockstep/server/testing';

const cluster = await createTestCluster({ members: 3 });
const client = cluster.client();
await cluster.advanceUntil(client.put('a', 'before'));
cluster.leader.kill();
await cluster.advanceUntil(client.put('a', 'after the failover'));
console.log((await cluster.advanceUntil(client.get('a'))).value);
await cluster.close();
