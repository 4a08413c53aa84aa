import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { codeBlocks } from '../../lint/documents.ts';
import { read } from '../../lint/sources.ts';
import { freePortRun } from '../../support/network/ports.ts';
import { noBrowser, openBrowser } from '../../support/processes/browser.ts';
import { http, lockstep, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { offline, serveRestored } from '../support/backups.ts';
import { noProxies, startNginx } from '../support/reverse-proxies.ts';

const server = fileURLToPath(new URL('../../../examples/05-browser/serve.js', import.meta.url));

test('pages with an EventSource and with the client show the current values after a restart of the proxy, a compaction, the loss of all data and a restore', {
  skip: noProxies || noBrowser,
  timeout: 240_000,
}, async (t) => {
  const pages = spawn(process.execPath, [server], {
    env: { ...process.env, PORT: '0' },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  t.after(() => pages.kill());
  const [line] = await once(createInterface({ input: pages.stdout }), 'line');
  const { origin } = new URL(String(line));
  const cluster = await startCluster(t, 1, ['--allow-origin', origin]);
  const [first] = cluster.members;
  assert.ok(first !== undefined);
  const { plan, address } = first;

  const port = await freePortRun(1);
  const proxy = `127.0.0.1:${port}`;
  const file = join(temporaryDirectory(), 'page.html');
  const [page] = codeBlocks(read('docs/guide/browsers.md')).filter(
    ({ language }) => language === 'html',
  );
  writeFileSync(file, `${page?.code}`.replaceAll('127.0.0.1:2379', proxy));
  const site = `server {
    listen ${proxy};
    location / { proxy_pass http://${address}; }
    location = /v1/ws {
      proxy_pass http://${address};
      proxy_http_version 1.1;
      proxy_set_header Upgrade $http_upgrade;
      proxy_set_header Connection upgrade;
    }
    location = /page { default_type text/html; alias ${file}; }
  }`;
  const nginx = await startNginx(t, site, port);

  const put = async (key: string, body: string) => {
    const answer = await http(address, `/v1/kv/config/${key}`, { method: 'PUT', body });
    return JSON.parse(answer.body).header.revision;
  };
  for (let at = 0; at < 20; at++) await put('color', `${at}`);
  await put('size', 'small');
  const browser = await openBrowser();
  t.after(() => browser.close());
  const [stream, client] = [await browser.newPage(), await browser.newPage()];
  const printed: string[] = [];
  stream.on('console', (message) => printed.push(message.text()));
  await stream.goto(`http://${proxy}/page`);
  await client.goto(`${origin}/?member=${proxy}`);
  const show = (expected: Record<string, string>) => {
    const [values, list] = [Object.entries(expected), client.locator('li')];
    const json = JSON.stringify(values.map(([key, value]) => [`config/${key}`, value]));
    const lines = values.map(([key, value]) => `${key} = ${value}`);
    const streamed = () => printed.filter((text) => text.startsWith('[')).at(-1);
    return until(
      `both pages show ${lines}`,
      async () => streamed() === json && `${await list.allInnerTexts()}` === `${lines}`,
      { describe: () => printed.slice(-20).join('\n') },
    );
  };
  await show({ color: '19', size: 'small' });
  const backup = join(temporaryDirectory(), 'backup.snap');
  const saved = await lockstep(['snapshot', 'save', backup, '--endpoints', address]);
  assert.equal(saved.code, 0);

  process.kill(Number(readFileSync(join(nginx, 'nginx.pid'), 'utf8')), 'SIGKILL');
  await until('the proxy has stopped', () =>
    http(proxy, '/livez').then(
      () => false,
      () => true,
    ),
  );
  await put('size', 'medium');
  const revision = await put('color', 'compacted');
  await http(address, '/v1/kv.compact', { method: 'POST', body: JSON.stringify({ revision }) });
  await startNginx(t, site, port);
  await show({ color: 'compacted', size: 'medium' });

  await first.kill();
  rmSync(plan.dataDir, { recursive: true });
  const empty = serveRestored(plan, plan.dataDir);
  t.after(() => empty.kill());
  empty.start();
  await empty.ready();
  await put('color', 'of an empty store');
  await show({ color: 'of an empty store' });

  await empty.kill();
  rmSync(plan.dataDir, { recursive: true });
  const where = ['--name', plan.name, '--data-dir', plan.dataDir];
  const list = ['--initial-cluster', `${plan.name}=${plan.peerAddress}`];
  assert.equal((await offline(['snapshot', 'restore', backup, ...where, ...list])).code, 0);
  const restored = serveRestored(plan, plan.dataDir);
  t.after(() => restored.kill());
  restored.start();
  await show({ color: '19', size: 'small' });
});
