// Write, read, update and delete a key. The update is rejected if the key has changed since it was
// read.
import { Client, ConflictError } from 'lockstep/client';

const client = Client.fromEnv();

await client.put('greeting', 'hello');
const read = await client.get('greeting');
console.log(read?.key, '=', read?.value, 'version', read?.version);

// Another client changes the key.
await client.put('greeting', 'good morning');

try {
  await client.update('greeting', 'hello, world', { ifRevision: read?.modRevision ?? 0 });
} catch (error) {
  if (!(error instanceof ConflictError)) throw error;
  console.log('not written: the key has changed since it was read');
}

// Read-modify-write: the function is called again after a conflict.
const { kv } = await client.modify('greeting', (now) => `${now?.value}, world`);
console.log(kv?.key, '=', kv?.value, 'version', kv?.version);

const { deleted } = await client.delete({ prefix: 'greeting' });
console.log('deleted', deleted);

await client.close();
