import assert from 'node:assert/strict';
import { after, before, describe, type TestContext, test } from 'node:test';
import { Auth, Client, Session } from '@lockstep/client';
import { Mutex } from '@lockstep/locks';
import type { Page } from 'playwright-core';
import { noBrowser } from '../../support/processes/browser.ts';
import {
  button,
  ConsoleSuite,
  keyPanel,
  logIn,
  replaceText,
  row,
  shows,
  textIn,
} from '../support/console-page.ts';

const rootUser = { name: 'root', password: 'a root password' };

describe('the console of a cluster with users', { skip: noBrowser }, () => {
  const suite = new ConsoleSuite();
  let root: Client;
  let auth: Auth;

  before(async () => {
    await suite.started;
    root = new Client({ endpoints: suite.address, auth: rootUser });
    auth = new Auth(root);
    await auth.addUser('root', rootUser.password);
    await auth.grantRole('root', 'root');
    await auth.addRole('ops');
    await auth.grantPermission('ops', 'readwrite', { prefix: 'config/' });
    await auth.grantPermission('ops', 'read', { prefix: 'public/' });
    await auth.grantPermission('ops', 'read', 'motto');
    await auth.addUser('ada', 'a password of hers');
    await auth.grantRole('ada', 'ops');
    await root.put('config/color', 'blue');
    await root.put('public/size', '42');
    await root.put('public/open', 'true');
    await root.put('motto', 'onwards');
    await root.put('secret/key', 'hidden');
    await auth.enable();
  });
  after(() => root?.close());

  async function openPage(
    t: TestContext,
    fragment = 'keys',
    complaints: RegExp[] = [],
  ): Promise<Page> {
    const page = await suite.open(t, fragment, { complaints });
    await page.getByRole('heading', { name: 'Log in' }).waitFor();
    // The tab of the test before has left its cookie.
    await page.context().clearCookies();
    return page;
  }

  test('shows nothing before the login, and refuses a wrong password', async (t) => {
    const page = await openPage(t);
    assert.equal(await page.getByRole('searchbox').count(), 0);
    await page.waitForFunction(() => document.activeElement?.id === 'login-name');
    await logIn(page, 'ada', 'guessed');
    await page.getByText('Incorrect username or password.').waitFor();
    assert.equal(await page.getByLabel('Password').inputValue(), '');
    assert.equal(await page.getByLabel('User').inputValue(), 'ada');
    await page.waitForFunction(() => document.activeElement?.id === 'login-password');
    await page.keyboard.type('a password of hers');
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'Log out' }).waitFor();
    assert.match(await page.locator('.user').innerText(), /ada/);
  });

  test('opens the folder of a limited user, who gets type warnings but no false counts', async (t) => {
    await auth.addRole('web');
    await auth.grantPermission('web', 'readwrite', { prefix: 'teams/web/' });
    await auth.addUser('web', 'secret');
    await auth.grantRole('web', 'web');
    await root.put('teams/web/flags/beta', 'true');
    t.after(() => root.delete({ prefix: 'teams/' }));
    const page = await openPage(t, '');
    await logIn(page, 'web', 'secret');
    await row(page, 'flags/beta').click();
    await button(page, 'Edit').click();
    await replaceText(page, 'False');
    await shows(page.locator('#type-change'), ['This changes the type from boolean to text.']);
    await button(page, 'Cancel').click();
    await page.getByRole('link', { name: 'Overview' }).click();
    await shows(page.locator('.tile'), [
      /^Keys 1/,
      ...['Hosts', 'Locks', 'Jobs'].map((name) => `${name} – none visible to you`),
      /^Members 1/,
    ]);
  });

  test("shows which actions the user's roles permit", async (t) => {
    const page = await openPage(t);
    await logIn(page, 'ada', 'a password of hers');
    await page.getByText('Only the keys you have permission to read are listed.').waitFor();
    await shows(page.locator('.canvas .name'), ['config', 'public', 'motto']);
    await row(page, 'motto').click();
    await page.locator('#value').getByText('onwards').waitFor();
    await keyPanel(page).getByText('read-only').waitFor();
    for (const name of ['Edit', 'Rename', 'Delete'])
      assert.equal(await button(page, name).isDisabled(), true, name);
    await shows(page.locator('.canvas .name:has(.locked)'), ['public', 'motto']);
    await row(page, 'public').click();
    await row(page, 'size').waitFor();
    assert.equal(await page.getByRole('switch', { name: 'public/open' }).isDisabled(), true);
    for (const name of ['New key', 'Import'])
      assert.equal(await button(page, name).isDisabled(), true, name);
    await page.goBack();

    await row(page, 'config').click();
    await row(page, 'color').click();
    await page.getByRole('button', { name: 'Edit' }).click();
    await replaceText(page, 'green');
    await page.getByRole('button', { name: 'Save' }).click();
    await page.locator('#draft').waitFor({ state: 'detached' });
    assert.equal((await root.get('config/color'))?.value, 'green');
    assert.equal(await page.getByText('You are not allowed to').count(), 0);

    const { id } = await root.leases.grant({ ttl: 600 });
    await root.put('secret/a', 'x', { lease: id });
    await page.getByRole('link', { name: 'Locks', exact: true }).click();
    await page.getByRole('link', { name: 'Leases' }).click();
    await shows(page.locator('main h2'), ['Leases none visible to you']);
    await page.getByRole('link', { name: 'Fleet' }).click();
    await page.getByText(/You are not allowed to read the fleet's records/).waitFor();
    await root.leases.revoke(id);
  });

  test('opens a link after the login, and shows when and by whom each version was written', async (t) => {
    await root.put('config/beta', 'false');
    const page = await openPage(t, 'keys/config/beta');
    await logIn(page, 'ada', 'a password of hers');
    await page.getByRole('switch', { name: 'Value' }).click();
    const by = (name: string) =>
      new RegExp(`(just now|\\d min ago) by ${name} \\w{3} \\d+ \\w+, \\d\\d:\\d\\d:\\d\\d$`);
    await shows(page.locator('#last-change'), [by('ada')]);
    await shows(page.locator('.history .change'), [by('ada'), by('root')]);
    await shows(page.locator('.row[aria-selected="true"] .change'), [/ by ada$/]);
    await button(page, 'Close').click();
    await shows(page.locator('.log li', { hasText: 'beta' }).locator('.change'), [
      /^Changed (just now|\d min ago) by ada$/,
      /^Created (just now|\d min ago) by root$/,
    ]);
  });

  test('lists only the locks that the user may read', async (t) => {
    const session = await Session.open(root);
    t.after(() => session.close());
    await new Mutex(session, 'config/write', { identity: 'editor' }).acquire();
    await new Mutex(session, 'secret/write', { identity: 'agent' }).acquire();
    const page = await openPage(t);
    await logIn(page, 'ada', 'a password of hers');
    await page.getByRole('link', { name: 'Locks', exact: true }).click();
    await page.locator('tbody', { hasText: 'config/write' }).getByText('editor').waitFor();
    await page.getByText('Only the locks you have permission to read').waitFor();
    assert.equal(await page.getByText('secret/write').count(), 0);
  });

  test('keeps the login over a reload without storing it, and discards it at logout', async (t) => {
    const page = await openPage(t);
    await logIn(page, 'root', rootUser.password);
    await row(page, 'motto').click();
    await page.getByRole('button', { name: 'Log out' }).click();
    await page.getByRole('heading', { name: 'Log in' }).waitFor();
    assert.equal(await page.getByText('onwards').count(), 0);
    await logIn(page, 'root', rootUser.password);
    await row(page, 'motto').waitFor();
    const kept = await page.evaluate(() => [
      localStorage.length,
      sessionStorage.length,
      document.cookie,
    ]);
    assert.deepEqual(kept, [0, 0, '']);
    for (const _ of [1, 2]) {
      await page.reload();
      await row(page, 'motto').waitFor();
    }
    await button(page, 'Log out').click();
    await page.reload();
    await page.getByRole('heading', { name: 'Log in' }).waitFor();
  });

  test('leaves no password in a tab that has gone elsewhere, and no login once the cookie has expired', async (t) => {
    // For the other address, the browser asks for /favicon.ico.
    const page = await openPage(t, 'keys', [/status of 404/]);
    await logIn(page, 'root', rootUser.password);
    await row(page, 'motto').waitFor();
    await page.goto(`http://${suite.address}/console.svg`);
    const [, stored = ''] = await page.evaluate(() =>
      String(Object.values(sessionStorage)).split(' '),
    );
    const [cookie, other] = await page.context().cookies();
    assert.ok(
      cookie !== undefined && other === undefined && cookie.expires < Date.now() / 1000 + 61,
    );
    for (const part of [stored, cookie.value]) {
      assert.equal(atob(part).length, 256);
      assert.doesNotMatch(atob(part), /root/);
    }
    await page.context().clearCookies();
    await page.goto(`http://${suite.address}/`);
    await page.getByRole('heading', { name: 'Log in' }).waitFor();
  });

  test('keeps unsaved text over the new login after a password change', async (t) => {
    await auth.addUser('cy', 'the first');
    await auth.grantRole('cy', 'ops');
    const page = await openPage(t, 'keys/config/color');
    await logIn(page, 'cy', 'the first');
    await button(page, 'Edit').click();
    await replaceText(page, 'mauve');
    await auth.changePassword('cy', 'the second');
    await logIn(page, 'cy', 'the second');
    assert.equal(await textIn(page), 'mauve');
    await button(page, 'Save').click();
    await page.locator('#value').getByText('mauve').waitFor();
  });

  test('requires a new login after a password change, and no login while authentication is disabled', async (t) => {
    await auth.addUser('bob', 'the first');
    const page = await openPage(t);
    await logIn(page, 'bob', 'the first');
    await page.getByRole('button', { name: 'Log out' }).waitFor();
    await auth.changePassword('bob', 'the second');
    await page.getByText(/bob was logged out/).waitFor();
    await logIn(page, 'bob', 'the second');
    await page.getByRole('button', { name: 'Log out' }).waitFor();
    await auth.disable();
    await row(page, 'motto').waitFor();
    await page.getByRole('button', { name: 'Log out' }).waitFor({ state: 'detached' });
    await auth.enable();
    await page
      .getByText('You are not allowed to read all keys: you need permission to read all keys.')
      .waitFor();
  });
});
