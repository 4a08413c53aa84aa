import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { op, Session } from '@lockstep/client';
import { Mutex, Semaphore } from '@lockstep/locks';
import type { Page } from 'playwright-core';
import { noBrowser } from '../../support/processes/browser.ts';
import {
  button,
  ConsoleSuite,
  inFolderMenu,
  keyPanel,
  replaceText,
  row,
  shows,
  textIn,
} from '../support/console-page.ts';

describe('finding keys in the console', { skip: noBrowser }, () => {
  const suite = new ConsoleSuite();
  const names = (page: Page) => page.locator('.canvas .name');
  const fragment = (page: Page) => page.evaluate(() => location.hash);
  const focused = (page: Page) => page.evaluate(() => document.activeElement?.id);

  test("shows a small folder's values, a large one's subfolders, and a path to click", async (t) => {
    const long = `${'very-long-'.repeat(20)}pool`;
    await suite.put({ 'tree/a/x': '1', 'tree/a/y/z': '2', 'tree/b': '3', [`tree/a/${long}`]: '4' });
    const page = await suite.open(t, 'keys');
    await row(page, 'tree').click();
    const flat = [`a/${long}`, 'a/x', 'a/y/z', 'b'];
    await shows(names(page), flat);
    await suite.client.txn({
      success: Array.from({ length: 47 }, (_, at) => op.put(`tree/a/more/${at}`, '')),
    });
    await shows(page.locator('.canvas .row'), [/^a 50 keys just now/, /^b 3 just now/]);
    await suite.client.delete({ prefix: 'tree/a/more/' });
    const tree = page.getByRole('navigation', { name: 'Folders' });
    await tree.getByRole('link', { name: 'a 3' }).click();
    await shows(names(page), [long, 'x', 'y/z']);
    await page
      .getByRole('navigation', { name: 'Path' })
      .getByRole('link', { name: 'tree' })
      .click();
    await shows(names(page), flat);
    await suite.client.put('tree/c', 'new');
    await suite.client.delete({ prefix: 'tree/a/' });
    await shows(names(page), ['b', 'c']);
    await shows(page.locator('#key-count'), ['2 keys']);
  });

  test('searches in the middle of keys and in values', async (t) => {
    await suite.put({
      'find/a': 'uses Checkout (new)',
      'find/prod/checkout/pool': '5',
      'find/test/checkout/pool': '6',
    });
    const page = await suite.open(t, 'keys');
    const search = page.getByRole('searchbox');
    await search.fill('checkout');
    await shows(names(page), ['find/prod/checkout/pool', 'find/test/checkout/pool', 'find/a']);
    await shows(page.locator('.canvas mark'), ['checkout', 'checkout', 'Checkout']);
    await search.fill('pool find/prod/*');
    await shows(names(page), ['find/prod/checkout/pool']);
    await search.fill('(new');
    await shows(names(page), ['find/a']);
    await search.fill('checkin');
    await page.getByText('No key or value contains “checkin”.').waitFor();
  });

  test('searches the open folder, and all folders after one click', async (t) => {
    const [production, staging] = ['scope/production/fraud', 'scope/staging/pay/fraud'];
    await suite.put({ [production]: 'true', [staging]: 'true', 'scope/staging-2/fraud': 'true' });
    const page = await suite.open(t, 'keys/scope/staging/');
    await page.getByRole('searchbox').fill('fraud');
    await shows(names(page), [staging]);
    await shows(page.locator('.place h2'), ['Results in scope/staging/']);
    await page.getByRole('link', { name: 'Search all folders' }).click();
    await shows(names(page), [production, 'scope/staging-2/fraud', staging]);
    await shows(page.locator('.tree .current'), [/^All keys/]);
    await page.goBack();
    await shows(names(page), [staging]);
  });

  test('has an address for a folder, a key and a search, which a reload and Back keep', async (t) => {
    await suite.put({ 'link/a b?#ü': 'odd', 'link/other': '1' });
    const page = await suite.open(t, 'keys/link/');
    await row(page, 'a b?#ü').click();
    await page.locator('#value').getByText('odd').waitFor();
    assert.equal(await fragment(page), '#keys/link/a%20b%3F%23%C3%BC');
    await page.getByRole('searchbox').pressSequentially('link oth');
    await page.reload();
    await shows(names(page), ['link/other']);
    await page.locator('#value').getByText('odd').waitFor();
    await page.context().grantPermissions(['clipboard-read']);
    await button(page, 'Copy link').click();
    const copied = await page.evaluate(() => navigator.clipboard.readText());
    assert.equal(copied, `http://${suite.address}/#keys/link/a%20b%3F%23%C3%BC`);
    await page.goBack();
    await shows(names(page), ['a b?#ü', 'other']);
    await page.goBack();
    await keyPanel(page).waitFor({ state: 'detached' });
    assert.equal(await fragment(page), '#keys/link/');
  });

  test('shows the values in the list, switches a flag, and undoes that', async (t) => {
    await suite.put({ 'list/beta': 'false', 'list/size': '{"n":1}' });
    const page = await suite.open(t, 'keys/list/');
    await shows(page.locator('.canvas .content'), ['false', '{"n":1}']);
    await page.getByRole('switch', { name: 'list/beta', checked: false }).click();
    await page.getByRole('switch', { name: 'list/beta', checked: true }).waitFor();
    assert.equal((await suite.values('list/')).beta, 'true');
    await button(page, 'Undo').click();
    await page.getByText('The change to list/beta was undone.').waitFor();
    await page.getByRole('switch', { checked: false }).click();
    await page.getByText('list/beta is now true.').waitFor();
    await suite.client.put('list/beta', 'theirs');
    await button(page, 'Undo').click();
    await page
      .getByText('Nothing was written because list/beta was changed in the meantime.')
      .waitFor();
    assert.equal((await suite.values('list/')).beta, 'theirs');
  });

  test('shows the type of a value, and no switch for the text "false"', async (t) => {
    const shape = (kind) => `{"indent":"  ","shape":{"web":{"beta":${kind},"port":0,"tag":1}}}`;
    await suite.put({
      'typed/.lockstep-document': shape(1),
      'typed/web/beta': 'false',
      'typed/web/port': '80',
      'typed/web/tag': '1.10',
    });
    const page = await suite.open(t, 'keys/typed/web/');
    await shows(page.locator('.canvas .content'), [/^false\s*text$/, '80', /^1.10\s*text$/]);
    await row(page, 'beta').click();
    await shows(keyPanel(page).locator('.tag.type'), ['text']);
    assert.equal(await page.getByRole('switch').count(), 0);
    await suite.client.put('typed/.lockstep-document', shape(0));
    await shows(keyPanel(page).locator('.tag.type'), ['boolean']);
    assert.equal(await page.getByRole('switch', { checked: false }).count(), 2);
    await page.locator('#edit').click();
    await replaceText(page, 'False');
    await shows(page.locator('#type-change'), ['This changes the type from boolean to text.']);
    await replaceText(page, 'true');
    await shows(page.locator('#type-change'), []);
  });

  test('leaves the keys of locks, leases and reboots out until they are asked for', async (t) => {
    const session = await Session.open(suite.client, { ttl: 300 });
    t.after(() => session.close());
    await new Mutex(session, 'inner/lock').acquire();
    await new Semaphore(session, 'inner/pool', { limit: 2 }).acquire();
    await suite.put({ 'inner/limit': '5', 'reboot/groups/inner': '{}' });
    const page = await suite.open(t, 'keys?search=inner');
    await shows(names(page), ['inner/limit']);
    await page.getByLabel('Show 4 internal keys').check();
    await shows(names(page), [
      'inner/limit',
      /^inner\/lock\//,
      'inner/pool/limit',
      /permits/,
      'reboot/groups/inner',
    ]);
    assert.equal(await fragment(page), '#keys?search=inner&internal');
  });

  test('shows the last changes at the start, and holds them still under the pointer', async (t) => {
    await suite.client.put('recent/a', 'one');
    await suite.client.put('recent/a', 'two');
    await suite.client.delete('recent/a');
    const page = await suite.open(t, 'keys/recent/');
    const events = page.locator('.log li');
    const earlier = [
      /^a two Deleted just now/,
      /^a one → two Changed just now/,
      /^a one Created just now/,
    ];
    await shows(events, earlier);
    await events.first().hover();
    await suite.client.put('recent/b', 'new');
    await page.getByText('1 new change').waitFor();
    await shows(events, earlier);
    await button(page, 'Pause').click();
    await shows(events, [/^b new Created/, ...earlier]);
    await suite.client.put('recent/b', 'missed');
    await page.getByText('1 new change').waitFor();
    await button(page, 'Resume').click();
    await shows(events, [/^b new → missed/, /^b new/, ...earlier]);
  });

  test('reads older changes on request', async (t) => {
    await suite.client.put('older/first', '1');
    await suite.client.txn({
      success: Array.from({ length: 40 }, (_, at) => op.put(`older/${at}`, '')),
    });
    const page = await suite.open(t, 'keys/older/');
    const first = page.locator('.log').getByRole('link', { name: 'first' });
    await button(page, 'Older changes').waitFor();
    assert.equal(await first.count(), 0);
    await button(page, 'Older changes').click();
    await first.waitFor();
    await button(page, 'Older changes').waitFor({ state: 'detached' });
  });

  test('offers older changes after an import has pushed them out of the list', async (t) => {
    await suite.client.put('pushed/first', '1');
    const page = await suite.open(t, 'keys/pushed/');
    const first = page.locator('.log').getByRole('link', { name: 'first' });
    await first.waitFor();
    await suite.client.txn({
      success: Array.from({ length: 120 }, (_, at) => op.put(`pushed/${at}`, '')),
    });
    await shows(page.locator('.log strong'), ['100 or more keys']);
    await button(page, 'Older changes').click();
    await first.waitFor();
    await shows(page.locator('.log strong'), ['120 keys']);
  });

  test('hides secrets in the table, the search, the history and the differences until they are asked for', async (t) => {
    for (const secret of ['hunter1', 'hunter2']) {
      await suite.put({
        'vault/password': secret,
        'vault/db': `{"url":"pg://app:${secret}@db","pool":5}`,
      });
    }
    const page = await suite.open(t, 'keys/vault/');
    const showsNone = async () => assert.doesNotMatch(await page.content(), /hunter/);
    await shows(page.locator('.canvas .content'), [
      '{"url":"pg://app:••••••••@db","pool":5}',
      '••••••••',
    ]);
    await page.locator('.log li').nth(3).waitFor();
    await showsNone();
    await button(page, 'Export').click();
    await page.getByText('it contains secrets in 2 values').waitFor();
    await showsNone();
    await page.keyboard.press('Escape');
    await inFolderMenu(page, 'Delete folder…');
    await page.getByText('2 keys to delete').waitFor();
    await showsNone();
    await page.keyboard.press('Escape');
    await row(page, 'password').click();
    await page.locator('.history').getByText('A hidden secret has changed.').waitFor();
    await showsNone();
    await button(page, 'Show the secret').click();
    await shows(page.locator('#value, .history del'), ['hunter2', 'hunter1']);
    await button(page, 'Close').click();
    await page.getByRole('searchbox').fill('hunter2');
    await shows(page.locator('#key-count'), ['0 keys']);
    await button(page, 'Show secrets').click();
    await shows(page.locator('.canvas .content'), [/:hunter2@db/, 'hunter2']);
  });

  test('keeps the rows in their places while the pointer moves over them', async (t) => {
    await suite.put({ 'still/m': 'false' });
    const page = await suite.open(t, 'keys/still/');
    await row(page, 'm').waitFor();
    const moving = await page.evaluate(() => {
      const table = document.getElementById('key-rows');
      table?.dispatchEvent(new Event('pointermove'));
      return setInterval(() => table?.dispatchEvent(new Event('pointermove')), 20);
    });
    await suite.put({ 'still/a': 'false', 'still/m': 'true' });
    await shows(page.locator('#key-count'), ['2 keys']);
    await shows(page.locator('.canvas .row'), [/^m true/]);
    await page.evaluate((timer) => clearInterval(timer), moving);
    await shows(names(page), ['a', 'm']);
  });

  test('works with the keyboard alone', async (t) => {
    await suite.put({ 'keyboard/a': 'false', 'keyboard/b': 'value b', 'keyboard/c': 'value c' });
    const page = await suite.open(t, 'members');
    // The field has the focus before the next keystroke, and not only after the next frame.
    const atOnce = await page.evaluate(() => {
      document.body.dispatchEvent(new KeyboardEvent('keydown', { key: '/', bubbles: true }));
      return document.activeElement?.id;
    });
    assert.equal(atOnce, 'search');
    await page.keyboard.type('keyboard/');
    await shows(page.locator('#key-count'), ['3 keys']);
    await page.keyboard.press('ArrowDown');
    await page.keyboard.press('Space');
    await page.getByRole('switch', { checked: true }).waitFor();
    await page.keyboard.press('End');
    assert.equal(await page.getByRole('grid').getAttribute('aria-activedescendant'), 'row-2');
    await page.keyboard.press('Enter');
    await page.locator('#value').getByText('value c').waitFor();
    for (const _ of ['Copy link', 'Close', 'Edit']) await page.keyboard.press('Tab');
    assert.equal(await focused(page), 'edit');
    const outline = await page
      .locator('#edit')
      .evaluate((edit) => getComputedStyle(edit).outlineStyle);
    assert.equal(outline, 'solid', 'the focus is visible');
    await page.keyboard.press('Enter');
    await page.keyboard.press('Control+A');
    await page.keyboard.type('typed');
    await page.keyboard.press('Escape');
    assert.equal(await textIn(page), 'typed', 'Escape keeps the text');
    await page.keyboard.press('Control+Enter');
    await page.locator('#value').getByText('typed').waitFor();
    await page.keyboard.press('Escape');
    assert.equal(await focused(page), 'key-rows');
    assert.deepEqual(await suite.values('keyboard/'), { a: 'true', b: 'value b', c: 'typed' });
    await page.evaluate(() => location.assign('#keys/keyboard/'));
    await row(page, 'a').waitFor();
    await page.keyboard.press('ArrowLeft');
    assert.equal(await fragment(page), '#keys');
    await page.keyboard.press('Enter');
    assert.equal(
      await fragment(page),
      '#keys/keyboard/',
      'the folder that was left is the active row',
    );
  });

  test('shows keys and values as plain text, even if they contain markup', async (t) => {
    const markup = '<img src=x onerror="owned()"><script>owned()';
    await suite.client.put(`inert/${markup}`, markup);
    const page = await suite.open(t, 'keys/inert/');
    await shows(page.locator('.log ins'), [markup]);
    await row(page, markup).click();
    await shows(page.locator('#value, .history ins'), [markup, markup]);
    const counts = await page.evaluate(() => [document.scripts.length, document.images.length]);
    assert.deepEqual(counts, [2, 1], 'only the scripts and the image of the page itself');
  });

  test('follows the color scheme, fits a phone, and has named targets of 40 pixels there', async (t) => {
    const session = await Session.open(suite.client, { ttl: 300 });
    t.after(() => session.close());
    await new Mutex(session, 'look/lock', { identity: 'a' }).acquire();
    await suite.put({ 'look/flag': 'true', 'look/a': 'first' });
    await suite.client.put('look/a', 'x'.repeat(500));
    const page = await suite.open(t, 'keys');
    const brightness = async (colorScheme: 'light' | 'dark') => {
      await page.emulateMedia({ colorScheme });
      const ground = await page.evaluate(() => getComputedStyle(document.body).backgroundColor);
      return (ground.match(/\d+/g) ?? []).reduce((sum, one) => sum + Number(one), 0);
    };
    assert.ok((await brightness('light')) > 700 && (await brightness('dark')) < 100);
    await page.setViewportSize({ width: 360, height: 640 });
    const ready = {
      'keys/look/': '.switch',
      'keys/look/a': '.history button',
      events: '.log li',
      leases: '.lease',
      locks: '.holder a',
      overview: '.tile',
      members: '.columns',
    };
    for (const [place, selector] of Object.entries(ready)) {
      await page.evaluate((hash) => location.assign(hash), `#${place}`);
      await page.locator(selector).first().waitFor();
      const unfit = await page
        .locator('a, button, .choice label, .check, input[type="search"]')
        .evaluateAll((all) =>
          all
            .filter((one) => {
              // The link of a row covers the row.
              const target = one.matches('.row a, .log a') ? (one.closest('.row, li') ?? one) : one;
              const { width, height, right } = target.getBoundingClientRect();
              const isNamed = Boolean(one.ariaLabel ?? one.textContent?.trim());
              return width > 0 && (width < 39.5 || height < 39.5 || right > 360.5 || !isNamed);
            })
            .map((one) => one.outerHTML),
        );
      assert.deepEqual(unfit, [], place);
      assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 360, place);
    }
  });

  test('loads less than 110 kB at first, and draws only the visible rows of 20,000', async (t) => {
    const write = (from: number) =>
      suite.client.txn({
        success: Array.from({ length: 100 }, (_, at) => op.put(`many/${100_000 + from + at}`, '')),
      });
    for (let from = 0; from < 20_000; from += 2_000) {
      await Promise.all(Array.from({ length: 20 }, (_, at) => write(from + at * 100)));
    }
    const page = await suite.open(t, 'keys/many/');
    const bytes = await page.evaluate(() =>
      performance
        .getEntries()
        // What the script of the page imports later depends on the keys in the store.
        .filter(
          ({ name }) =>
            name === location.href ||
            document.head.innerHTML.includes(`"${name.split('/').at(-1)}"`),
        )
        .reduce((sum, one) => sum + ((one as PerformanceResourceTiming).encodedBodySize ?? 0), 0),
    );
    assert.ok(bytes > 50_000 && bytes < 110_000, `${bytes} bytes`);
    await shows(page.locator('#key-count'), ['20,000 keys']);
    assert.ok((await names(page).count()) < 50);
    await page.getByRole('grid').press('End');
    await row(page, '119999').waitFor();
    await page.getByRole('searchbox').fill('11234');
    await shows(page.locator('#key-count'), ['11 keys']);
    await row(page, 'many/111234').waitFor();
  });
});
