import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { Auth, Client } from '@lockstep/client';
import { build } from 'esbuild';
import { root } from '../../lint/sources.ts';
import { noBrowser, openBrowser } from '../../support/processes/browser.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { codeOf } from './blocks.ts';

async function bundle(address) {
  const contents = `${codeOf('docs/guide/browsers.md: React', 'jsx')[0].replace('127.0.0.1:2379', address)}
    import { StrictMode, Suspense } from 'react';
    import { createRoot } from 'react-dom/client';
    createRoot(document.querySelector('main')).render(<StrictMode><Suspense><Checkout /></Suspense></StrictMode>);`;
  const { outputFiles } = await build({
    stdin: { contents, loader: 'jsx', resolveDir: root },
    bundle: true,
    write: false,
    format: 'esm',
    jsx: 'automatic',
  });
  return outputFiles[0].text;
}

test('the React recipe renders on a server', async (t) => {
  const { endpoints } = await startCluster(t, 1);
  const contents = `${codeOf('docs/guide/browsers.md: React', 'jsx')[0].replace('127.0.0.1:2379', endpoints[0]).replace(', auth }', ' }')}
    import { renderToString } from 'react-dom/server';
    opening.then(async (flags) => {
      // React reads a promise synchronously once it is marked as fulfilled.
      Object.assign(opening, { status: 'fulfilled', value: flags });
      console.log(renderToString(<Checkout />));
      await client.close();
    });`;
  const { outputFiles } = await build({
    stdin: { contents, loader: 'jsx', resolveDir: root },
    write: false,
    format: 'esm',
    jsx: 'automatic',
  });
  const args = ['--input-type=module', '--eval', outputFiles[0].text];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: root });
  assert.equal(stdout, '<h1>Checkout</h1>\n');
});

test('the React recipe renders its fallback without a token, then follows the store', {
  skip: noBrowser,
}, async (t) => {
  const routes = new Map([['/', '<main></main><script type="module" src="/page.js"></script>']]);
  const site = createServer(({ url }, response) => {
    const headers = { 'content-type': url === '/' ? 'text/html' : 'text/javascript' };
    response.writeHead(routes.has(url) ? 200 : 503, headers).end(routes.get(url));
  });
  await once(site.listen(0, '127.0.0.1'), 'listening');
  t.after(() => void site.close());
  const origin = `http://127.0.0.1:${site.address().port}`;
  const [address] = (await startCluster(t, 1, ['--allow-origin', origin])).endpoints;
  routes.set('/page.js', await bundle(address));
  await using admin = new Client({
    endpoints: address,
    auth: { name: 'root', password: 'secret' },
  });
  const auth = new Auth(admin);
  await auth.addRole('page');
  await auth.grantPermission('page', 'read', { prefix: 'flags/' });
  for (const name of ['root', 'page']) {
    await auth.addUser(name, 'secret');
    await auth.grantRole(name, name);
  }
  await admin.put('flags/beta', 'true');
  await auth.enable();

  const browser = await openBrowser();
  t.after(() => browser.close());
  const page = await browser.newPage();
  const errors = [];
  page.on('pageerror', (error) => errors.push(error));
  const shows = (name) => page.getByRole('heading', { name, exact: true }).waitFor();
  await page.goto(origin);
  await shows('Checkout');
  const body = JSON.stringify({ name: 'page', password: 'secret' });
  const login = await fetch(`http://${address}/v1/auth.login`, { method: 'POST', body });
  routes.set('/api/token', await login.text());
  await shows('New checkout');
  await admin.put('flags/beta', 'false');
  await shows('Checkout');
  assert.deepEqual(errors, []);
});
