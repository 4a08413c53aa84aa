import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { type TestContext, test } from 'node:test';
import { Client } from '@lockstep/client';
import { codeBlocks } from '../../lint/documents.ts';
import { read } from '../../lint/sources.ts';
import { TestAuthority } from '../../support/certificates.ts';
import { freePortRun } from '../../support/network/ports.ts';
import { noBrowser, openBrowser } from '../../support/processes/browser.ts';
import { http, temporaryDirectory, until } from '../../support/processes/processes.ts';
import {
  type RealCluster,
  startBehindNetwork,
  startCluster,
} from '../../support/processes/real-cluster.ts';
import { noProxies, startHaproxy, startNginx } from '../support/reverse-proxies.ts';

/** Returns the configuration in the page, with the ports of the test. */
function documented(language: string, member: string, port: number): string {
  const page = language === 'html' ? 'docs/guide/browsers.md' : 'docs/operate/proxies.md';
  const blocks = codeBlocks(read(page)).filter((block) => block.language === language);
  assert.equal(blocks.length, 1, `${page} has one block in ${language}`);
  return `${blocks[0]?.code}`
    .replaceAll('127.0.0.1:2379', member)
    .replaceAll('127.0.0.1:8080', `127.0.0.1:${port}`);
}

/** Asserts that an event arrives after its write, before anything else is written. */
async function assertLive(t: TestContext, { members }: RealCluster, curl: readonly string[]) {
  const reader = spawn('curl', ['-sSN', ...curl], { stdio: ['ignore', 'pipe', 'inherit'] });
  t.after(() => reader.kill());
  const lines = createInterface({ input: reader.stdout })[Symbol.asyncIterator]();
  const next = async (pattern: RegExp) => {
    for (;;) {
      const { value, done } = await lines.next();
      assert.ok(done !== true, `curl ended: ${curl.join(' ')}`);
      if (pattern.test(value)) return;
    }
  };
  await next(/watching from|"created":true/);
  for (const value of ['1', '2']) {
    await http(`${members[0]?.address}`, '/v1/kv/config/a', { method: 'PUT', body: value });
    await next(/"events":/);
  }
  reader.kill();
}

const gatewayWatch = ['--json', '{"create_request":{"key":"Y29uZmlnL2E="}}'];

test('event streams pass through nginx with only proxy_pass, over HTTP/1.1 and HTTP/2, with and without gzip', {
  skip: noProxies,
  timeout: 120_000,
}, async (t) => {
  const cluster = await startCluster(t, 1);
  const [member] = cluster.endpoints;
  const authority = new TestAuthority(t);
  const { certFile, keyFile } = authority.issue('proxy');
  const port = await freePortRun(4);
  const location = `location / { proxy_pass http://${member}; }`;
  const compressed = 'gzip_types *; gzip_min_length 1;';
  const tls = `http2; ssl_certificate ${certFile}; ssl_certificate_key ${keyFile};`;
  await startNginx(
    t,
    `server { listen 127.0.0.1:${port}; gzip off; ${location} }
     server { listen 127.0.0.1:${port + 1}; ${compressed} ${location} }
     server { listen 127.0.0.1:${port + 2} ssl ${tls} gzip off; ${location} }
     server { listen 127.0.0.1:${port + 3} ssl ${tls} ${compressed} ${location} }`,
    port,
  );
  for (const [at, scheme, version] of [
    [0, 'http', '--http1.1'],
    [1, 'http', '--http1.1'],
    [2, 'https', '--http2'],
    [3, 'https', '--http2'],
  ] as const) {
    const base = `${scheme}://127.0.0.1:${port + at}`;
    const options = [version, '--compressed', '--cacert', authority.caFile];
    await assertLive(t, cluster, [...options, `${base}/v1/watch?prefix=config/`]);
    await assertLive(t, cluster, [...options, ...gatewayWatch, `${base}/v3/watch`]);
  }
});

for (const [name, language, start] of [
  ['nginx', 'nginx', startNginx],
  ['HAProxy', 'haproxy', startHaproxy],
] as const) {
  test(`the documented configuration of ${name} forwards streams, WebSockets and keys`, {
    skip: noProxies,
    timeout: 120_000,
  }, async (t) => {
    const cluster = await startCluster(t, 1);
    const member = `${cluster.endpoints[0]}`;
    const port = await freePortRun(1);
    const folder = await start(t, documented(language, member, port), port);
    const proxy = `127.0.0.1:${port}`;
    await assertLive(t, cluster, [`http://${proxy}/lockstep/v1/watch?prefix=config/`]);
    const endpoints = `http://${proxy}/lockstep/`;
    await using client = new Client({ endpoints, learnEndpoints: false });
    for (const [path, key] of [
      ['x//y', 'x//y'],
      ['a%2Fb', 'a/b'],
      ['100%25%252F%20%C3%A9', '100%%2F é'],
    ]) {
      const put = { method: 'PUT', body: `${path}` };
      assert.equal((await http(proxy, `/lockstep/v1/kv/${path}`, put)).status, 200);
      assert.equal((await client.get(`${key}`))?.value, path);
    }
    if (folder === undefined) return;
    const log = () => readFileSync(join(folder, 'lockstep.log'), 'utf8');
    await until('the stream is logged', () => log().includes('"GET /lockstep/v1/watch"'));
    assert.ok(!log().includes('prefix='), 'queries can contain tickets');
  });

  test(`${name} ends the event stream of a frozen member, long before its general timeout`, {
    skip: noProxies,
  }, async (t) => {
    const [member] = (await startCluster(t, 1)).members;
    const port = await freePortRun(1);
    await start(t, documented(language, member.address, port), port);
    const open = (path, init) => fetch(`http://127.0.0.1:${port}/lockstep${path}`, init);
    // This stream has the general timeout. It is older, so it would win a tie.
    const other = await open('/v3/watch', { method: 'POST', body: gatewayWatch[1] });
    const stream = await open('/v1/watch?prefix=config/');
    member.program.kill('SIGSTOP');
    const ends = [other, stream].map((one) =>
      one
        .text()
        .catch(() => {})
        .then(() => one.url),
    );
    const first = await Promise.race(ends);
    member.program.kill('SIGCONT');
    assert.equal(first, stream.url);
  });
}

test('HTTP requests through nginx succeed while a member is partitioned', {
  skip: noProxies,
}, async (t) => {
  const cluster = await startBehindNetwork(t);
  const page = read('docs/operate/proxies.md');
  const [, servers] = /upstream members \{(.*?)\}/s.exec(page) ?? assert.fail('no upstream');
  const [retry] = /proxy_next_upstream .*?;/.exec(page) ?? assert.fail('no retry directive');
  const upstream = cluster.members.map(({ address }) =>
    servers.replaceAll('127.0.0.1:2379', address),
  );
  const port = await freePortRun(1);
  const site = documented('nginx', 'members', port).replace('/lockstep/ {', `$& ${retry}`);
  await startNginx(t, `upstream members { ${upstream.join('')} }\n${site}`, port);
  const [sick] = cluster.others((await cluster.leader()).leader);
  cluster.network.addFaults({ from: sick.name, isHeld: true }, { to: sick.name, isHeld: true });
  await until('it is unhealthy', async () => (await sick.status()).unhealthy === 'no_leader');

  // Three concurrent requests reach all three members.
  const send = (options) =>
    [1, 2, 3].map(() => http(`127.0.0.1:${port}`, '/lockstep/v1/kv/a', options));
  await http(cluster.others(sick)[0].address, '/v1/kv/a', { method: 'PUT', body: '1' });
  const answers = await Promise.all([...send({ method: 'PUT', body: '2' }), ...send({})]);
  assert.deepEqual(
    answers.map(({ status }) => status),
    Array(6).fill(200),
  );
  const endpoints = `http://127.0.0.1:${port}/lockstep/`;
  await using client = new Client({ endpoints, learnEndpoints: false });
  assert.equal((await client.get('a'))?.value, '2');
});

test('the documented page has the current values after a restart of its member behind nginx', {
  skip: noProxies || noBrowser,
  timeout: 120_000,
}, async (t) => {
  const port = await freePortRun(1);
  const proxy = `127.0.0.1:${port}`;
  const cluster = await startCluster(t, 1);
  const [member] = cluster.members;
  assert.ok(member !== undefined);
  const file = join(temporaryDirectory(), 'page.html');
  writeFileSync(file, documented('html', proxy, port));
  const site = `server {
    listen ${proxy};
    location / { proxy_pass http://${member.address}; }
    location = /page { default_type text/html; alias ${file}; }
  }`;
  await startNginx(t, site, port);
  const put = (key: string, body: string) =>
    http(member.address, `/v1/kv/config/${key}`, { method: 'PUT', body });
  await put('color', 'blue');
  const browser = await openBrowser();
  t.after(() => browser.close());
  const tab = await browser.newPage();
  const shown: string[] = [];
  tab.on('console', (message) => shown.push(message.text()));
  const latest = () => shown.filter((text) => text.startsWith('[')).at(-1);
  const shows = (values: readonly [string, string][]) =>
    until(`the page shows ${values.join(' and ')}`, () => latest() === JSON.stringify(values), {
      describe: () => shown.join('\n'),
    });
  await tab.goto(`http://${proxy}/page`);
  await shows([['config/color', 'blue']]);
  await put('size', 'large');
  await shows([
    ['config/color', 'blue'],
    ['config/size', 'large'],
  ]);
  await member.kill();
  await until('nginx responds with 502', () => shown.some((text) => text.includes('502')), {
    describe: () => shown.join('\n'),
  });
  member.start();
  await member.ready();
  await http(member.address, '/v1/kv/config/color', { method: 'DELETE' });
  await shows([['config/size', 'large']]);
});
