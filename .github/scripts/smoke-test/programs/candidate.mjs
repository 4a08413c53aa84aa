import { once } from 'node:events';
import { Client, closeOnSignals, Election } from 'lockstep';

const client = Client.fromEnv();
closeOnSignals(client);
// On Windows, one process cannot send another a signal.
process.on('message', () => process.emit('SIGINT', 'SIGINT'));
await new Election(client, 'billing').run(async ({ signal }) => {
  console.log('elected');
  await once(signal, 'abort');
});
