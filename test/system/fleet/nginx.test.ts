/**
 * The poller between a real nginx and real health ports. The tests run its rounds one at a time.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  appendFileSync,
  chmodSync,
  existsSync,
  mkdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { realTime } from '../../../recipes/reboot-coordinator/src/balancer/balancer.ts';
import { HealthPort } from '../../../recipes/reboot-coordinator/src/balancer/health-port.ts';
import { whyOnlyNginx } from '../../../recipes/reboot-coordinator/src/balancer/only-nginx.ts';
import { NginxPoller } from '../../../recipes/reboot-coordinator/src/nginx/poller.ts';
import { freePorts } from '../../support/network/ports.ts';
import {
  http,
  lockstep,
  Program,
  temporaryDirectory,
  until,
} from '../../support/processes/processes.ts';
import { Server } from '../../support/processes/server.ts';

const executable = '/usr/sbin/nginx';
const [a, b] = ['127.0.0.1', '127.0.0.2'];

/** nginx also plays both web servers, which respond with their address. */
async function startSite(t: TestContext) {
  const folder = temporaryDirectory();
  const [port, webPort, healthPort] = await freePorts(3);
  const [list, conf, extra] = ['web.servers', 'nginx.conf', 'extra.conf'].map((name) =>
    join(folder, name),
  );
  const servers = `server ${a}:${webPort} max_fails=3; # café\nserver ${b}:${webPort};\n`;
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (name) => `${name}_temp_path ${folder}/${name};`,
  );
  writeFileSync(list, servers);
  writeFileSync(extra, '');
  writeFileSync(
    conf,
    `daemon off; pid ${folder}/pid; error_log stderr; events {}
    http {
      access_log off; ${temporary.join(' ')}
      include extra.conf;
      upstream web { include web.servers; }
      server { listen ${a}:${port}; location / { proxy_pass http://web; } }
      server { listen ${a}:${webPort}; listen ${b}:${webPort}; return 200 $server_addr; }
    }`,
  );
  const args = ['-e', 'stderr', '-c', conf];
  writeFileSync(join(folder, 'nginx'), `#!/bin/sh\nexec ${executable} ${args.join(' ')} "$@"\n`, {
    mode: 0o755,
  });
  const nginx = new Server({ name: 'nginx', address: `${a}:${port}`, executable, args });
  t.after(() => nginx.stop());
  await nginx.run();
  const serving = async () => {
    const found = new Set();
    for (let count = 0; count < 4; count++) found.add((await http(nginx.address, '/')).body);
    return [...found].sort();
  };
  const env = { PATH: `${folder}:${process.env.PATH}` };
  return { nginx, list, extra, servers, healthPort, env, serving };
}

/** Agents that respond like those of 1.4, and record what they are told. */
async function startAgents(t: TestContext, { healthPort }) {
  const [answers, reports] = [{ [a]: 'serving', [b]: 'serving' }, {}];
  for (const host of [a, b]) {
    const server = createServer(({ headers }, response) => {
      reports[host] = headers['lockstep-nginx'].split(' ')[1];
      if (answers[host] === 'nothing') response.destroy();
      else response.writeHead(answers[host] === 'serving' ? 200 : 503).end(`${answers[host]}\n`);
    });
    t.after(() => server.close());
    await once(server.listen(healthPort, host), 'listening');
  }
  return { answers, reports };
}

/**
 * Returns a function that runs some rounds and returns their log. The reload timeout only passes if
 * `now` advances.
 */
function newPoller(t: TestContext, { list, healthPort, env }, now = () => 0) {
  const lines = [];
  const log = (line) => lines.push(line);
  const time = { ...realTime, now };
  const poller = new NginxPoller({
    paths: [list],
    healthPort,
    env,
    signal: t.signal,
    time,
    log,
    warn: log,
  });
  return async (count = 1) => {
    for (let round = 0; round < count; round++) await poller.round();
    return lines.splice(0).join('\n');
  };
}

describe('the nginx poller', {
  skip: !existsSync(executable) && `there is no ${executable}`,
}, () => {
  test('tells the agent on its host when it is the only load balancer', async (t) => {
    const [site, root] = [await startSite(t), temporaryDirectory()];
    const RUNTIME_DIRECTORY = join(root, 'run/lockstep-nginx');
    mkdirSync(RUNTIME_DIRECTORY, { recursive: true });
    let now = 0;
    const agent = new HealthPort({
      ...{ port: site.healthPort, delayMs: 1, onProbed: () => {}, isDrained: () => false },
      checkService: async () => ({ isHealthy: true }),
      time: { ...realTime, now: () => now },
    });
    await agent.listen(t.signal);
    now = 60_000;
    const rounds = newPoller(t, { ...site, env: { ...site.env, RUNTIME_DIRECTORY } });
    await rounds();
    assert.match(await whyOnlyNginx(root), /only nginx/);
    await agent.answer({ from: '127.0.0.9', id: 'other', applied: 'up' });
    await rounds();
    assert.equal(await whyOnlyNginx(root), undefined);
  });

  test('tolerates one missed check, reloads only on a change, and preserves the file', async (t) => {
    const site = await startSite(t);
    const { answers, reports } = await startAgents(t, site);
    const rounds = newPoller(t, site);
    chmodSync(site.list, 0o640);
    answers[a] = 'nothing';
    await rounds();
    answers[a] = 'serving';
    assert.equal(await rounds(3), '');
    answers[a] = 'the service fails';
    await rounds(3);
    assert.deepEqual([await site.serving(), reports[a]], [[b], 'failing']);
    assert.equal(await rounds(2), '');
    answers[a] = 'serving';
    await rounds(2);
    assert.deepEqual([await site.serving(), reports[a]], [[a, b], 'up']);
    assert.equal(readFileSync(site.list, 'utf8'), site.servers);
    assert.equal(statSync(site.list).mode & 0o777, 0o640);
    writeFileSync(site.list, site.servers.replace('max_fails=3', 'down'));
    await rounds();
    assert.deepEqual([await site.serving(), reports[a]], [[b], 'disabled']);
  });

  test('fails open without the drained host, even after a restart or an overwrite', async (t) => {
    const site = await startSite(t);
    const { answers, reports } = await startAgents(t, site);
    answers[a] = 'drained';
    await newPoller(t, site)(2);
    assert.equal(reports[a], 'drained');
    answers[a] = answers[b] = 'nothing';
    const rounds = newPoller(t, site);
    assert.match(await rounds(3), /no server in .* is healthy/);
    assert.deepEqual(await site.serving(), [b]);
    writeFileSync(site.list, site.servers);
    await rounds();
    assert.deepEqual(await site.serving(), [b]);
    assert.match(readFileSync(site.list, 'utf8'), /max_fails=3 down;/);
  });

  for (const [what, file, text, error] of [
    ['a malformed list', 'list', `server ${b}\n`, /web\.servers:3: expected one server/],
    ['an unknown parameter', 'list', `server ${b} wieght=2;\n`, /wieght.*web\.servers:3/],
    ['a mistake elsewhere', 'extra', 'nonsense;\n', /nonsense.*extra\.conf:1/],
    [
      'a reload that fails after the test',
      'extra',
      `server { listen ${a}:TAKEN; }`,
      /did not apply the reload/,
    ],
  ]) {
    test(`confirms no drain after ${what}, and recovers`, async (t) => {
      const site = await startSite(t);
      const { answers, reports } = await startAgents(t, site);
      let [isRepaired, ms] = [false, 0];
      const hasGivenUp = () =>
        !isRepaired && site.nginx.program.stderr.includes('still could not bind');
      const rounds = newPoller(t, site, () => (hasGivenUp() ? 60_000 * ++ms : 0));
      answers[a] = 'drained';
      await rounds();
      const good = readFileSync(site[file]);
      appendFileSync(site[file], text.replace('TAKEN', site.healthPort));
      assert.match(await rounds(), error);
      assert.deepEqual([await site.serving(), reports[a]], [[a, b], 'unknown']);
      writeFileSync(site[file], good);
      isRepaired = true;
      await rounds();
      assert.deepEqual([await site.serving(), reports[a]], [[b], 'drained']);
    });
  }

  test('keeps the list current for an nginx that is stopped', async (t) => {
    const site = await startSite(t);
    const { answers, reports } = await startAgents(t, site);
    const rounds = newPoller(t, site);
    await rounds();
    await site.nginx.stop();
    answers[a] = 'drained';
    assert.match(await rounds(), /nginx is not running/);
    assert.equal(reports[b], 'unknown');
    await rounds();
    await site.nginx.run();
    assert.deepEqual(await site.serving(), [b]);
  });

  test('runs as a command without a store, and confirms a drain to a health port', async (t) => {
    const { list, servers, healthPort, env, nginx } = await startSite(t);
    let isDrained = false;
    const port = new HealthPort({
      ...{ port: healthPort, delayMs: 3_600_000, time: realTime, onProbed: () => {} },
      isDrained: () => isDrained,
      checkService: async () => ({ isHealthy: true }),
    });
    const ended = new AbortController();
    t.after(() => ended.abort());
    await port.listen(ended.signal);
    const words = ['reboot', 'nginx', '--health-port', String(healthPort)];
    writeFileSync(`${list}.unused`, servers);
    const rejected = await lockstep([...words, list, `${list}.unused`], { variables: env });
    assert.equal(rejected.code, 1);
    assert.match(rejected.stderr, /add "include \S+\.unused;" to the upstream block/);

    const poller = new Program([...words, list], { variables: env });
    t.after(() => poller.kill('SIGKILL'));
    await until('the host is up', async () => (await port.rotation()).isHealthy);
    isDrained = true;
    await until('the drain is confirmed', () => port.whyNotDrained() === undefined);
    assert.equal((await http(nginx.address, '/')).status, 502);
    poller.kill('SIGTERM');
    assert.equal((await poller.ended()).code, 0);
  });
});
