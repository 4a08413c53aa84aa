import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { op } from '@lockstep/client';
import { noBrowser } from '../../support/processes/browser.ts';
import {
  button,
  ConsoleSuite,
  confirm,
  importText,
  inFolderMenu,
  shows,
} from '../support/console-page.ts';

describe('undo in the console', { skip: noBrowser }, () => {
  const suite = new ConsoleSuite();

  test('a revision has one entry and one Undo', async (t) => {
    await suite.put({ 'app/kept': 'yes' });
    await suite.client.txn({ success: [...'abcde'].map((name) => op.put(`app/db/${name}`, name)) });
    const page = await suite.open(t, 'keys/app/');
    await shows(page.locator('.log li'), [/^5 keys db\/a a .* 2 more Created .* Undo…$/, /^kept/]);
    await page.getByRole('button', { name: 'Undo this change to 5 keys' }).click();
    await confirm(page, 'Undo');
    await page.getByText('5 keys deleted.').waitFor();
    assert.deepEqual(await suite.values('app/'), { kept: 'yes' });
  });

  test('a change of 30 keys is counted exactly, shows its values, and can be restored', async (t) => {
    const write = (host: string) =>
      suite.client.txn({
        success: Array.from({ length: 30 }, (_, at) =>
          op.put(`shop/url${at}`, `https://${host}.test`),
        ),
      });
    await write('old');
    await write('new');
    const page = await suite.open(t, 'keys/shop/');
    await shows(page.locator('.log li strong'), [/^30 keys$/]);
    const isClipped = (one: Element) => one.scrollWidth > one.clientWidth;
    assert.equal(await page.locator('.log ins').first().evaluate(isClipped), false);
    await suite.client.delete({ prefix: 'shop/' });
    await page.locator('.log li.deleted .undo').click();
    await confirm(page, 'Undo');
    await page.getByText('30 keys restored.').waitFor();
  });

  test("a toast's Undo keeps someone else's later write or deletion", async (t) => {
    await suite.put({ 'v/a': '1', 'v/b': '1' });
    const page = await suite.open(t, 'keys/v/');
    const undoIsRejected = async (why: string) => {
      await page.keyboard.press('Control+z');
      await shows(page.locator('#dialog-fault'), [
        `Nothing was written because ${why} since your change.`,
      ]);
      assert.equal(await button(page.getByRole('dialog'), 'Undo').isDisabled(), true);
      await confirm(page, 'Cancel');
    };
    await importText(page, '{"a": 2, "b": 2}');
    await suite.put({ 'v/a': '99' });
    await undoIsRejected('v/a has been modified');
    await importText(page, '{"a": 3, "b": 3}');
    await suite.client.delete('v/b');
    await undoIsRejected('v/b has been deleted');
  });

  test("a toast's Undo works after someone else has written the same values", async (t) => {
    await suite.put({ 'same/a': '1', 'same/b': '1' });
    const page = await suite.open(t, 'keys/same/');
    await importText(page, '{"a": 2, "b": 2, "c": 2}');
    await suite.put({ 'same/a': '2', 'same/c': '2' });
    await page.keyboard.press('Control+z');
    await shows(page.locator('#summary'), ['2 keys to change, 1 to delete']);
    // A click this soon, where Import just was, would count as part of a double click.
    await button(page.getByRole('dialog'), 'Undo').press('Enter');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    assert.deepEqual(await suite.values('same/'), { a: '1', b: '1' });
  });

  test('Enter renames a folder, and Undo leads back to it', async (t) => {
    await suite.put({ 'old/a': '1', 'old/b': '2' });
    const page = await suite.open(t, 'keys/old/');
    await inFolderMenu(page, 'Rename folder…');
    await page.getByLabel('New name').fill('new/');
    await shows(page.locator('#summary'), ['2 keys to add, 2 to delete']);
    await page.keyboard.press('Enter');
    await page.waitForURL(/#keys\/new\/$/);
    await button(page, 'Undo').click();
    await confirm(page, 'Undo');
    await page.waitForURL(/#keys\/old\/$/);
    assert.deepEqual(await suite.values('old/'), { a: '1', b: '2' });
  });

  test('a change of type alone is listed, and can be undone', async (t) => {
    const page = await suite.open(t, 'keys/typed/');
    await importText(page, '{"n": 5}');
    await importText(page, '{"n": "5"}');
    await page.reload();
    await shows(page.locator('.log li'), [/^typed\/ types or key order Changed/, /^n 5 Created/]);
    await page.locator('.log .undo').first().click();
    await shows(page.locator('.plan li'), ['change typed/n text to number']);
    await confirm(page, 'Undo');
    await button(page, 'Export').click();
    await shows(page.locator('.plan.file'), ['{ "n": 5 }']);
  });

  test("on a phone, Recent changes lists only the open folder's", async (t) => {
    await suite.put({ 'here/a': '1', 'elsewhere/b': '2' });
    const page = await suite.open(t, 'keys/here/');
    await page.setViewportSize({ width: 390, height: 800 });
    await page.getByRole('link', { name: 'Recent changes' }).click();
    await shows(page.locator('.view-events .log li'), [/^a 1 Created/]);
  });

  test('Ctrl+Z undoes a toggle', async (t) => {
    await suite.put({ 'flags/beta': 'false' });
    const page = await suite.open(t, 'keys/flags/');
    await page.getByRole('switch').click();
    await page.getByText('flags/beta is now true.').waitFor();
    await page.keyboard.press('Control+z');
    await page.getByText('The change to flags/beta was undone.').waitFor();
    assert.deepEqual(await suite.values('flags/'), { beta: 'false' });
  });
});
