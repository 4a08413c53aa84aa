import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { op } from '@lockstep/client';
import { noBrowser } from '../../support/processes/browser.ts';
import { ConsoleSuite, confirm, shows } from '../support/console-page.ts';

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
