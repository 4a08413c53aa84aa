// Register a service under a key that is deleted when this program exits.
import { Client, Session } from 'lockstep/client';

const client = Client.fromEnv();
const session = await Session.open(client, { ttl: 5 });

await client.put('services/web/host-1', '10.0.0.1:8080', { lease: session.leaseId });
const { kvs } = await client.range({ prefix: 'services/web/' });
console.log('registered:', kvs.map(({ value }) => value).join());

// The signal aborts before the lease can expire, so this program stops before its key is deleted.
// It also aborts on close().
session.lost.addEventListener('abort', () => {
  console.log('session ended, reason:', session.endedBy);
  if (session.endedBy === 'loss') process.exit(1);
});

// Throws if the session is lost. Timers can fire late, so call this before any operation that
// depends on the lease.
session.assertValid();
console.log('valid for more than 3 s:', session.remainingMs() > 3_000);

// Revokes the lease. After a crash it would expire within 5 s.
await session.close();
console.log('registered:', (await client.range({ prefix: 'services/web/' })).count);

await client.close();
