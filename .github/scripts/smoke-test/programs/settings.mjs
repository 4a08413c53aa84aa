// Changes a setting while the cache file is open, which on Windows keeps it from being replaced.
import { closeSync, openSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, LiveDocument } from 'lockstep';

const client = Client.fromEnv();
const config = await LiveDocument.open(client, 'app/', { cacheFile: 'app.cache' });
const reader = openSync('app.cache', 'r');
const changed = new Promise((resolve) => {
  config.onChange((value, previous) => resolve([previous.limit, value.limit]));
});
await client.put('app/limit', '5');
console.log((await changed).join(' '));
await sleep(200);
closeSync(reader);
while (JSON.parse(readFileSync('app.cache', 'utf8')).document.limit !== 5) await sleep(50);
await client.close();
