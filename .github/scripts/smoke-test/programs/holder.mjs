import { Client, Mutex } from 'lockstep';

await new Mutex(Client.fromEnv(), 'library', { ttl: 600, releaseOnDeath: true }).acquire();
console.log('held');
