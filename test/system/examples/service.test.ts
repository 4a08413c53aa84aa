import assert from 'node:assert/strict';
import { Agent, request } from 'node:http';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { http } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { Service, stop } from './replicas.ts';

const service = fileURLToPath(new URL('../../../examples/14-service/service.js', import.meta.url));

test('a stopping service answers all accepted requests, and closes connections that a proxy would keep', {
  timeout: 60_000,
}, async (t) => {
  const { endpoints } = await startCluster(t, 1);
  const replicas = new Service(service);
  const child = replicas.start(t, endpoints, 'one');
  const url = `http://${await replicas.address('one')}/orders/7`;
  const agent = new Agent({ keepAlive: true });
  t.after(() => agent.destroy());
  const order = (): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const call = request(url, { agent }, (response) => {
        response.resume().on('end', () => resolve(response.statusCode));
      });
      call.on('error', reject).end();
    });
  const answers: (number | undefined)[] = [];
  const orderUntilRefused = async (): Promise<void> => {
    for (;;) answers.push(await order());
  };
  const refused = [1, 2, 3].map(() => assert.rejects(orderUntilRefused()));
  await replicas.find(/updating/);
  await stop(child, 'SIGINT');
  await Promise.all(refused);
  assert.deepEqual(answers, [200, 200, 200]);
  assert.equal(replicas.errors(), '');
});

test('a service finishes its job and its requests after a signal, and only then another replica takes over', async (t) => {
  const { endpoints } = await startCluster(t, 1);
  const both = new Service(service);
  const replicas = {
    one: both.start(t, endpoints, 'one'),
    two: both.start(t, endpoints, 'two'),
  };
  const order = async (name: string): Promise<number> =>
    (await http(await both.address(name), '/orders/7')).status;
  await Promise.all([both.find(/^one: http/), both.find(/^two: http/)]);
  const [, name, time = ''] = await both.find(/^(\w+): starting report (.+)$/, both.lines().length);
  const [old, next] = name === 'one' ? (['one', 'two'] as const) : (['two', 'one'] as const);
  const first = order(old);
  await both.find(new RegExp(`^${old}: updating`));
  const second = order(next);
  await stop(replicas[old], 'SIGTERM');
  assert.deepEqual(await Promise.all([first, second]), [200, 200]);
  const [, nextTime = ''] = await both.find(new RegExp(`^${next}: starting report (.+)$`));
  assert.ok(nextTime > time, `${nextTime} after ${time}`);
  const leader = JSON.parse((await http(endpoints[0] ?? '', '/v1/election/report')).body);
  assert.equal(leader.identity, next);
  await stop(replicas[next], 'SIGUSR2');
  const about = (what: string): string[] => both.lines().filter((line) => line.includes(what));
  assert.deepEqual(about('/orders/7'), [
    `${old}: updating /orders/7`,
    `${old}: updated /orders/7`,
    `${next}: updating /orders/7`,
    `${next}: updated /orders/7`,
  ]);
  assert.deepEqual(about('report').slice(-4), [
    `${old}: starting report ${time}`,
    `${old}: finished report ${time}`,
    `${next}: starting report ${nextTime}`,
    `${next}: finished report ${nextTime}`,
  ]);
  assert.equal(both.errors(), '');
});
