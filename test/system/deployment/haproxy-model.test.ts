/** Compares the simulation's model of HAProxy with the real one. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, createServer as createTcpServer } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { parseServers } from '../../../recipes/reboot-coordinator/src/balancer/stats-page.ts';
import { HaproxyModel } from '../../../recipes/reboot-coordinator/test/support/backends/haproxy-model.ts';
import { freePorts } from '../../support/network/ports.ts';
import { noProxies, startHaproxy } from '../support/reverse-proxies.ts';

const host = '127.0.0.1';

async function startServer(t, name: string, isBackup: boolean) {
  const [port, agentPort] = await freePorts(2);
  const line = { backend: 'web', name, address: host, port, isBackup, hasAgentCheck: !isBackup };
  const own = { ...line, isHealthy: true, weight: 1 };
  const application = createServer((_, response) =>
    response.writeHead(own.isHealthy ? 200 : 500).end(name),
  );
  const agent = createTcpServer((socket) =>
    socket
      .on('error', String)
      .resume()
      .end(`${own.weight * 100}%\n`),
  );
  await once(application.listen({ host, port, signal: t.signal }), 'listening');
  await once(agent.listen({ host, port: agentPort, signal: t.signal }), 'listening');
  const options = isBackup ? 'backup' : `agent-check agent-port ${agentPort} agent-inter 50`;
  const text = `  server ${name} ${host}:${port} check inter 50 ${options}`;
  return Object.assign(own, { agent, text });
}

function factsOf(csv: string) {
  return parseServers(csv).map(({ requests, total, connections, check, ...facts }) => facts);
}

test('the model shows the same servers and routes as HAProxy', { skip: noProxies }, async (t) => {
  const servers = [];
  for (const name of ['a', 'b', 'backup1', 'backup2'])
    servers.push(await startServer(t, name, name.startsWith('backup')));
  const [a, b, backup] = servers;
  const [front, page, admin] = await freePorts(3);
  const configuration = [
    `global\n  stats socket ipv4@${host}:${admin} level admin`,
    'defaults\n  mode http\n  timeout connect 5s\n  timeout client 5s\n  timeout server 5s\n  timeout check 5s',
    `listen web\n  bind ${host}:${front}\n  balance roundrobin\n  option httpchk`,
    ...servers.map(({ text }) => text),
    `listen statistics\n  bind ${host}:${page}\n  stats uri /\n  stats show-legends\n`,
  ];
  await startHaproxy(t, configuration.join('\n'), page);
  const model = new HaproxyModel(servers, {
    isHealthy: ({ isHealthy }) => isHealthy,
    agentWeight: ({ agent, weight }) => (agent.listening ? weight : undefined),
    openRequests: () => 0,
  });
  const setState = async (server, state) => {
    model.setState(server, state);
    await connect(admin, host).end(`set server web/${server.name} state ${state}\n`).toArray();
  };
  const get = async (port, path = '') => (await fetch(`http://${host}:${port}/${path}`)).text();
  const observe = async () => {
    const answers = await Promise.all([1, 2, 3, 4].map(() => get(front)));
    return [factsOf(await get(page, ';csv')), [...new Set(answers)].sort()];
  };

  for (const [what, change] of Object.entries({
    'all is well': () => {},
    'an agent drains': () => Object.assign(a, { weight: 0 }),
    'its host goes down': () => Object.assign(a, { isHealthy: false }).agent.close(),
    'the other host is in maint': () => setState(b, 'maint'),
    'the first backup fails': () => Object.assign(backup, { isHealthy: false }),
    'the other host is ready': () => setState(b, 'ready'),
    'the other host is in drain': () => setState(b, 'drain'),
    'the first host is back without its agent': () => Object.assign(a, { isHealthy: true }),
  })) {
    await change();
    for (let round = 0; round < 3; round++) model.check();
    const expected = [factsOf(model.csv()), model.targets('web').map(({ name }) => name)];
    let seen = await observe();
    for (let look = 0; look < 200 && !isDeepStrictEqual(seen, expected); look++)
      seen = await sleep(50).then(observe);
    assert.deepEqual(seen, expected, what);
  }
});
