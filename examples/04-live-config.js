// Keep an up-to-date copy of the configuration in memory and react to changes.
import { Client, codecs, LiveCache, Space } from 'lockstep/client';

const client = Client.fromEnv();
const config = new Space(client, 'config/', codecs.text);

await config.put('color', 'blue');
const live = await LiveCache.open(config, { prefix: '' });
console.log('color is', live.get(config.key('color'))?.value, live.isStale ? '(stale)' : '(fresh)');

// Another process changes the configuration.
setTimeout(async () => {
  await config.put('color', 'green');
  await config.put('size', 'large');
  await config.delete('color');
}, 100);

// The same data as a stream of events: first the existing keys, then each change in order.
for await (const { type, key, entry } of config.watch({ initial: true })) {
  console.log(type, key, entry?.value ?? '');
  if (type === 'delete') break;
}

// Wait until the cache includes the last change.
await live.waitFor(client.seenRevision);
console.log([...live.entries()].map(({ key, value }) => `${key}=${value}`).join());

live.close();
await config.delete({ prefix: '' });
await client.close();
