// Prints each key whose write was acknowledged. The large values fill log segments and cause snapshots.
import { Client } from 'lockstep';

const [prefix] = process.argv.slice(2);
const client = Client.fromEnv();
const large = 'x'.repeat(100_000);
let count = 0;

async function write() {
  for (;;) {
    const key = `${prefix}${count++}`;
    await client.put('large', large);
    await client.put(key, '');
    console.log(key);
  }
}

await Promise.allSettled([write(), write(), write(), write()]);
