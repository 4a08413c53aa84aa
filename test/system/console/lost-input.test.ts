import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Locator, Page } from 'playwright-core';
import { noBrowser } from '../../support/processes/browser.ts';
import {
  button,
  ConsoleSuite,
  delayCalls,
  editor,
  replaceText,
  row,
  shows,
  textIn,
} from '../support/console-page.ts';

describe('clicks and keystrokes that must not lose data', { skip: noBrowser }, () => {
  const suite = new ConsoleSuite();
  const versions = (page: Page) => page.locator('.history li');

  async function centerOf(element: Locator): Promise<[number, number]> {
    const { x, y, width, height } = (await element.boundingBox()) ?? assert.fail();
    return [x + width / 2, y + height / 2];
  }

  test('the second click of a double click restores no other version', async (t) => {
    for (const value of ['good', 'ok', 'broken']) await suite.client.put('twice/a', value);
    const page = await suite.open(t, 'keys/twice/a');
    await page.mouse.click(...(await centerOf(button(page, 'Restore version 2'))));
    await shows(versions(page), [/broken ok$/, /./, /./, /./]);
    await page.evaluate(() => document.addEventListener('click', () => (window.isClicked = true)));
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    const hovered = page.locator('button:hover');
    assert.equal(await hovered.getAttribute('aria-label'), 'Restore version 3');
    assert.equal(await page.evaluate(() => window.isClicked), undefined);
    assert.deepEqual(await suite.values('twice/'), { a: 'ok' });
  });

  test('the second click of a double click switches a toggle back', async (t) => {
    await suite.put({ 'toggles/flag': 'false', 'toggles/inner/a': '1' });
    const page = await suite.open(t, 'keys/toggles/');
    for (const [toggle, state] of [
      [page.getByRole('switch'), 'aria-checked'],
      [button(page, 'Folders in toggles'), 'aria-expanded'],
      [page.locator('button.secrets'), 'aria-pressed'],
    ] as const) {
      const before = await toggle.getAttribute(state);
      await page.mouse.click(...(await centerOf(toggle)));
      await toggle.and(page.locator(`:not([${state}="${before}"])`)).waitFor();
      await page.mouse.down({ clickCount: 2 });
      await page.mouse.up({ clickCount: 2 });
      await toggle.and(page.locator(`[${state}="${before}"]`)).waitFor();
    }
    await page.locator('#pause').click();
    await shows(page.locator('#pause'), ['Resume']);
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    await shows(page.locator('#pause'), ['Pause']);
    assert.equal((await suite.client.get('toggles/flag'))?.value, 'false');
  });

  test('a double click that began elsewhere flips no switch', async (t) => {
    await suite.put({ 'behind/flag': 'false' });
    const page = await suite.open(t, 'keys/behind/');
    await page.locator('#key-count').click();
    await page.evaluate(() => document.addEventListener('click', () => (window.isClicked = true)));
    await page.mouse.move(...(await centerOf(page.getByRole('switch'))));
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    assert.equal(await page.evaluate(() => window.isClicked), undefined);
  });

  test("another client's write moves no version under the pointer", async (t) => {
    for (const value of ['one', 'two']) await suite.client.put('still/a', value);
    const page = await suite.open(t, 'keys/still/a');
    await shows(versions(page), [/./, /./]);
    // Keep the pointer moving, however long the write takes.
    await versions(page).last().hover();
    await versions(page)
      .last()
      .evaluate((row) => {
        const move = () => row.dispatchEvent(new PointerEvent('pointermove', { bubbles: true }));
        window.moves = setInterval(move, 50);
      });
    await suite.client.put('still/a', 'three');
    await shows(page.locator('#value'), ['three']);
    assert.equal(await versions(page).count(), 2);
    await page.evaluate(() => clearInterval(window.moves));
    await shows(versions(page), [/three$/, /./, /./]);
  });

  test('a slow save locks the editor and Cancel', async (t) => {
    await suite.put({ 'slow/a': 'old' });
    const page = await suite.open(t, 'keys/slow/a');
    await button(page, 'Edit').click();
    await replaceText(page, 'first');
    const release = await delayCalls(page, 'kv.txn', false);
    await page.keyboard.press('Control+Enter');
    await button(page, 'Saving…').waitFor();
    await page.keyboard.type(' x');
    assert.deepEqual(
      [await textIn(page), await button(page, 'Cancel').isDisabled()],
      ['first', true],
    );
    await release();
    await shows(page.locator('#value'), ['first']);
  });

  test('a slow creation locks the name, the value and Cancel', async (t) => {
    const page = await suite.open(t, 'keys/made/');
    await button(page, 'New key').click();
    await page.locator('#new-key').fill('made/a');
    await replaceText(page, 'first', 'new-value');
    const release = await delayCalls(page, 'kv.txn', false);
    await page.keyboard.press('Control+Enter');
    await button(page, 'Creating…').waitFor();
    await page.keyboard.type(' x');
    assert.equal(await textIn(page, 'new-value'), 'first');
    assert.equal(await page.locator('#new-key').isEditable(), false);
    assert.equal(await button(page, 'Cancel').isDisabled(), true);
    await release();
    await shows(page.locator('#value'), ['first']);
  });

  test('a slow write leaves the focus and the text in the search field', async (t) => {
    await suite.put({ 'busy/a': 'old' });
    const page = await suite.open(t, 'keys/busy/a');
    const searchDuring = async (outcome: string) => {
      const release = await delayCalls(page, 'kv.txn', false);
      await page.keyboard.press('Control+Enter');
      await page.getByRole('searchbox').pressSequentially('log');
      await release();
      await page.getByText(outcome).waitFor();
      await page.keyboard.type('_level');
      assert.equal(await page.getByRole('searchbox').inputValue(), 'log_level');
      await page.getByRole('searchbox').clear();
    };
    await button(page, 'Edit').click();
    await replaceText(page, 'new');
    await searchDuring('busy/a was saved.');
    await button(page, 'New key').click();
    await page.locator('#new-key').fill('busy/b');
    await replaceText(page, 'new', 'new-value');
    await searchDuring('busy/b was created.');
  });

  test('Space flips a boolean that was selected with the keyboard, but not with a click', async (t) => {
    await suite.put({ 'space/a': 'true', 'space/b': 'true' });
    const page = await suite.open(t, 'keys/space/');
    await page.getByRole('switch', { name: 'space/b' }).waitFor();
    await row(page, 'a').click();
    for (const key of ['Space', 'ArrowDown', 'Space']) await page.keyboard.press(key);
    await page.getByText('space/b is now false.').waitFor();
    assert.deepEqual(await suite.values('space/'), { a: 'true', b: 'false' });
  });

  test('a save that is applied after its timeout is no conflict, and later typing is kept', async (t) => {
    await suite.put({ 'late/a': 'old' });
    const page = await suite.open(t, 'keys/late/a');
    const saveLate = async (meanwhile: string) => {
      const release = await delayCalls(page, 'kv.txn', true);
      await editor(page).press('Control+Enter');
      await shows(page.locator('#draft-fault'), [/^The cluster did not confirm the change/]);
      await page.keyboard.type(meanwhile);
      await release();
    };
    await button(page, 'Edit').click();
    await replaceText(page, 'first');
    await saveLate(' second');
    await page.getByText('late/a was saved.').waitFor();
    await shows(page.locator('#conflict, #draft-fault p'), []);
    assert.equal(await textIn(page), 'first second');
    await saveLate('');
    await shows(page.locator('#value'), ['first second']);
  });

  test('the search shortcut keeps a new key, and a reload asks about a pasted import', async (t) => {
    const page = await suite.open(t, 'keys/kept/');
    await page.setViewportSize({ width: 390, height: 800 });
    await button(page, 'New key').click();
    await replaceText(page, 'typed', 'new-value');
    await button(page, 'Create').press('/');
    await page.getByText('You have unsaved changes.').waitFor();
    assert.equal(await textIn(page, 'new-value'), 'typed');
    await button(page, 'Cancel').click();
    const asksBeforeLeaving = () =>
      page.evaluate(() => !dispatchEvent(new Event('beforeunload', { cancelable: true })));
    await button(page, 'Import').click();
    await page.getByLabel('File contents').waitFor();
    assert.equal(await asksBeforeLeaving(), false);
    await page.getByLabel('File contents').fill('{"a": 1}');
    assert.equal(await asksBeforeLeaving(), true);
  });

  test('fields that two people have appended to a JSON value are merged', async (t) => {
    await suite.put({ 'both/a': '{"a":1}' });
    const page = await suite.open(t, 'keys/both/a');
    await button(page, 'Edit').click();
    await replaceText(page, '{\n  "a": 1,\n  "b": 2\n}');
    await suite.put({ 'both/a': '{"a":1,"c":3}' });
    await button(page, 'Merge both changes').click();
    await button(page, 'Save').press('Enter');
    await page.getByText('both/a was saved.').waitFor();
    assert.deepEqual(await suite.values('both/'), { a: '{"a":1,"b":2,"c":3}' });
  });
});
