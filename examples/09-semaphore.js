// Limit concurrent work. An operator can change the limit at any time.
import { Client, Session } from 'lockstep/client';
import { LimitMismatchError, Semaphore } from 'lockstep/locks';

const client = Client.fromEnv();
const session = await Session.open(client, { ttl: 5 });
const uploads = new Semaphore(session, 'uploads', { limit: 2 });

const permits = [await uploads.acquire(), await uploads.acquire()];
const third = await startWaiting({ weight: 1 });
const heavy = await startWaiting({ weight: 2 });
await show('two holders, two waiters');

// Equivalent to `lockstep semaphore resize uploads 3`.
await uploads.resize(3);
permits.push(await third.permit);
await show('the third permit was granted');

// Held permits are not revoked. New ones are granted once they fit within the new limit.
await uploads.resize(2);
await show('over the new limit');
for (const permit of permits) await permit.release();
const last = await heavy.permit;
await show('the heavy permit was granted');
await last.release();

try {
  await new Semaphore(session, 'uploads', { limit: 9 }).acquire();
} catch (error) {
  if (!(error instanceof LimitMismatchError)) throw error;
  console.log('declaring a different limit (9) is rejected');
}

await session.close();
await client.close();

/** Resolves when the request is queued. `permit` resolves when the permit is granted. */
function startWaiting({ weight }) {
  return new Promise((resolve) => {
    const permit = uploads.acquire({ weight, onQueued: () => resolve({ permit }) });
  });
}

async function show(what) {
  const { limit, inUse, waiting } = await uploads.inspect();
  console.log(`${what}: ${inUse} of ${limit} in use, ${waiting.length} waiting`);
}
