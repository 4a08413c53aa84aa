// Reboot three hosts into a new version, one at a time. Each waits until the previous one is back
// in rotation.
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'lockstep/client';
import { Agent, coordinate, Operator } from 'lockstep/reboot-coordinator';

const fleet = 'examples/fleet';
const client = Client.fromEnv();
await client.delete({ prefix: fleet });
const operator = new Operator(client, { fleet, by: 'the example' });
await operator.setGroup('web', { limit: { count: 1 }, soakMs: 100 });

/** Simulates a host and prints what it does. For a real Linux host, use `LinuxHost`. */
function simulatedHost(name) {
  let boot = 1;
  const say = (what) => {
    console.log(`${name} ${what}`);
    return { isDone: true };
  };
  return {
    bootId: async () => `boot-${boot}`,
    version: async () => `1.${boot}`,
    needsReboot: async () =>
      boot === 1 ? { needed: 'yes', reason: 'an update', target: '1.2' } : { needed: 'no' },
    drain: async () => say('is drained'),
    reboot: async () => say(`is rebooting from version 1.${boot++}`),
    undrain: async () => say(`is back in rotation on version 1.${boot}`),
    check: async () => ({ isGreen: true }),
  };
}

const stop = new AbortController();
const running = [];
for (const id of ['host-1', 'host-2', 'host-3']) {
  const times = { pollMs: 1_000, checkEveryMs: 50, leaveWithinMs: 1_000, ttl: 10 };
  const agent = new Agent(client, { host: simulatedHost(id), id, group: 'web', fleet, ...times });
  running.push(agent.run(stop.signal));
  await until((status) => status.hosts.some((host) => host.id === id && host.state === 'waiting'));
}
console.log('all hosts are waiting');
// Several coordinators can run concurrently, on the hosts or elsewhere.
running.push(coordinate(client, { fleet, signal: stop.signal }));
await until((status) => status.hosts.every(({ state }) => state === 'done'));

const kinds = (await operator.history()).map(({ kind }) => kind);
const count = (kind) => kinds.filter((one) => one === kind).length;
console.log(`${count('granted')} slots granted, ${count('done')} done, ${count('failed')} failed`);
stop.abort();
await Promise.all(running);
await client.close();

async function until(isSo) {
  while (!isSo(await operator.status())) await sleep(50);
}
