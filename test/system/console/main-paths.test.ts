/** The same day's work in each setup that differs from a plain member. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Auth, Client, Session } from '@lockstep/client';
import { inspectMutex, Mutex } from '@lockstep/locks';
import { TestAuthority } from '../../support/certificates.ts';
import { noEtcd } from '../../support/etcd/etcd-process.ts';
import { freePortRun } from '../../support/network/ports.ts';
import { noBrowser, openBrowser } from '../../support/processes/browser.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { Server } from '../../support/processes/server.ts';
import {
  button,
  confirm,
  importText,
  logIn,
  replaceText,
  row,
  shows,
} from '../support/console-page.ts';
import { startWithUsers } from '../support/gateway-users.ts';

async function pageIn(t, opening, url) {
  const browser = await opening;
  t.after(() => browser.close());
  browser.setDefaultTimeout(20_000);
  const page = await browser.newPage();
  await page.goto(url);
  return page;
}

const go = (page, fragment) => page.evaluate(`location.hash = ${JSON.stringify(fragment)}`);

/** Adds root and ada, who may use `config/`, and enables authentication. */
async function addUsers(client) {
  const auth = new Auth(client);
  await auth.addUser('root', 'secret');
  await auth.grantRole('root', 'root');
  await auth.addRole('app');
  await auth.grantPermission('app', 'readwrite', { prefix: 'config/' });
  await auth.addUser('ada', 'old');
  await auth.grantRole('ada', 'app');
  await auth.enable();
}

async function editSettings(page, root) {
  await go(page, 'keys/config/');
  await importText(page, '{"db": {"host": "db-1"}, "hosts": ["a"]}');
  await row(page, 'db/host').click();
  await button(page, 'Edit').click();
  await replaceText(page, 'db-2');
  await button(page, 'Save').click();
  await page.getByText('config/db/host was saved.').waitFor();
  assert.equal((await root.get('config/db/host'))?.value, 'db-2');
  await page.locator('#toast').getByRole('button', { name: /^Undo/ }).click();
  await shows(page.locator('#value'), ['db-1']);
  await button(page, 'Export').click();
  await shows(page.locator('.plan'), [/"host": "db-1"/]);
  await button(page.getByRole('dialog'), 'Close').click();
}

async function meetUnreadableFolder(page, root) {
  await root.put('secret/payroll', '1');
  for (const fragment of ['keys/secret/?search=payroll', 'events/secret/']) {
    await go(page, fragment);
    await shows(page.locator('main'), [/permission to read this folder|not allowed to read/]);
    assert.doesNotMatch(await page.locator('main').innerText(), /contains|No changes|0 keys/);
  }
}

async function revokeLease(t, page, root) {
  const sessions = await Promise.all([1, 2, 3].map(() => Session.open(root, { ttl: 300 })));
  t.after(() => Promise.all(sessions.map((one) => one.close())));
  await new Mutex(sessions[0], 'config/deploy', { identity: 'worker' }).acquire();
  await new Mutex(sessions[1], 'secret/lock').acquire();
  await go(page, 'leases');
  await shows(page.locator('.lease th'), ['config/deploy · worker']);
  await page.getByRole('button', { name: /^Revoke/ }).click();
  await confirm(page, 'Revoke');
  assert.equal((await inspectMutex(root, 'config/deploy')).holder, undefined);
  await shows(page.locator('main h2'), ['Leases none visible to you']);
}

async function releaseLock(t, page, root) {
  const session = await Session.open(root, { ttl: 300 });
  t.after(() => session.close());
  const held = await new Mutex(session, 'config/build').acquire();
  held.lost.addEventListener('abort', () => held.release());
  await go(page, 'locks');
  await button(page, 'Release…').click();
  await confirm(page, 'Release');
  assert.match(String(held.lost.reason), /forcibly released by ada in the console/);
}

async function workAsAda(t, page, root) {
  await editSettings(page, root);
  await meetUnreadableFolder(page, root);
  await revokeLease(t, page, root);
}

test('behind a gateway to etcd', { skip: noBrowser || noEtcd }, async (t) => {
  const { endpoints, client: root } = await startWithUsers(t, {});
  const page = await pageIn(t, openBrowser(), `http://${endpoints[0]}/`);
  await logIn(page, 'ada', 'old');
  await button(page, 'Log out').waitFor();
  await workAsAda(t, page, root);
  await releaseLock(t, page, root);
});

test('with a client certificate', { skip: noBrowser }, async (t) => {
  const authority = new TestAuthority(t);
  const [own, rootsCert, ada] = ['member', 'root', 'ada'].map((name) => authority.issue(name));
  const port = await freePortRun(2);
  const origin = `https://127.0.0.1:${port}`;
  const tls = { ca: authority.ca, cert: rootsCert.cert, key: rootsCert.key };
  const root = new Client({ endpoints: origin, tls });
  t.after(() => root.close({ drainMs: 0 }));
  const member = new Server({
    name: 'the member',
    address: `127.0.0.1:${port}`,
    args: [
      ...['serve', '--listen', `127.0.0.1:${port}`, '--data-dir', temporaryDirectory()],
      ...['--cert-file', own.certFile, '--key-file', own.keyFile],
      ...['--trusted-ca-file', authority.caFile, '--client-cert-auth'],
    ],
    isReady: () => root.get('ready').then(() => true),
  });
  t.after(() => member.kill());
  await member.run();
  await addUsers(root);
  const clientCertificates = [{ origin, certPath: ada.certFile, keyPath: ada.keyFile }];
  const opening = openBrowser([], { clientCertificates, ignoreHTTPSErrors: true });
  await workAsAda(t, await pageIn(t, opening, `${origin}/`), root);
});
