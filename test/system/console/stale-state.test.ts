import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Page } from 'playwright-core';
import { noBrowser } from '../../support/processes/browser.ts';
import {
  button,
  ConsoleSuite,
  confirm,
  delayCalls,
  downloaded,
  importText,
  inFolderMenu,
  replaceText,
  shows,
} from '../support/console-page.ts';

const fault = (page: Page) => page.locator('#dialog-fault p');
const choose = (page: Page, label: string) =>
  page.getByRole('dialog').getByText(label, { exact: true }).click();

describe('dialogs whose state changes while they are open', { skip: noBrowser }, () => {
  const suite = new ConsoleSuite();

  test('Export downloads the current values, and hides a secret that has appeared', async (t) => {
    await suite.put({ 'out/ok': '2' });
    const page = await suite.open(t, 'keys/out/');
    await button(page, 'Export').click();
    await shows(page.locator('.plan'), ['{ "ok": 2 }']);
    await suite.put({ 'out/ok': '3' });
    assert.deepEqual(JSON.parse(await downloaded(page)), { ok: 3 });
    await suite.put({ 'out/password': 'hunter2' });
    await choose(page, 'YAML');
    await shows(page.locator('.plan'), [/^The file is hidden .* in 1 value/]);
  });

  test('a slow download arrives although the format is changed meanwhile', async (t) => {
    await suite.put({ 'slow/ok': '2' });
    const page = await suite.open(t, 'keys/slow/');
    await button(page, 'Export').click();
    await shows(page.locator('#summary'), ['slow.json']);
    const release = await delayCalls(page, 'kv.scan', false);
    const text = downloaded(page);
    await shows(page.locator('#summary'), ['Reading…']);
    await choose(page, 'YAML');
    await release();
    assert.deepEqual(JSON.parse(await text), { ok: 2 });
    await shows(page.locator('.plan, #summary'), ['ok: 2', 'slow.yaml']);
  });

  test('the Delete choice applies to one destination, and Keep to all', async (t) => {
    await suite.put({ 'small/a': '1', 'small/b': '1', 'large/x': '1', 'large/y': '1' });
    const page = await suite.open(t, 'keys/small/');
    const [summary, target] = [page.locator('#summary'), page.locator('#target')];
    await button(page, 'Import').click();
    await page.getByLabel('File contents').fill('{"a": 2}');
    await choose(page, 'Delete');
    await target.press('Backspace');
    await shows(summary, [/1 to delete/]);
    await target.fill('large');
    await shows(summary, ['Choose Keep or Delete']);
    assert.equal(await button(page.getByRole('dialog'), 'Import').isDisabled(), true);
    await choose(page, 'Keep');
    await target.fill('small');
    await shows(summary, ['1 key to change']);
    await button(page, 'Cancel').click();

    await inFolderMenu(page, 'Copy folder…');
    await target.focus();
    await target.fill('empty');
    await page.getByLabel('Delete keys that are not in the source').check();
    await target.fill('large');
    await shows(summary, ['2 keys to add']);
  });

  test("a new key's errors clear when the input is corrected, and its type is shown", async (t) => {
    await suite.put({
      '.lockstep-schema/db/': '{"properties":{"password":{"type":"string","minLength":12}}}',
      'db/taken': 'x',
    });
    const page = await suite.open(t, 'keys/db/');
    const faults = page.locator('form .fault');
    await button(page, 'New key').click();
    await page.locator('#new-key').fill('db/password');
    await replaceText(page, 'short', 'new-value');
    await button(page, 'Create').click();
    await shows(page.locator('#new-value-fault p'), [/^Schema validation failed/]);
    await replaceText(page, 'long enough by now', 'new-value');
    await page.getByText('The value matches the schema.').waitFor();
    await page.locator('#new-key').fill('db/taken');
    await button(page, 'Create').click();
    await shows(faults, [/^This key already exists/]);
    await page.locator('#new-key').fill('db/version');
    await shows(faults, []);
    await replaceText(page, '2.10', 'new-value');
    await shows(page.locator('form .type'), ['number']);
  });

  test('an import whose response is lost says that it has taken effect', async (t) => {
    const page = await suite.open(t, 'keys/lost/');
    await button(page, 'Import').click();
    await page.getByLabel('File contents').fill('{"a": 1}');
    await shows(page.locator('#summary'), ['1 key to add']);
    await page.evaluate(() => {
      const { send } = WebSocket.prototype;
      WebSocket.prototype.send = function (data) {
        const { id, method } = JSON.parse(String(data));
        const { onmessage } = this;
        if (method === 'kv.txn' && String(data).includes('"put"'))
          this.onmessage = (event) =>
            JSON.parse(event.data).id === id || onmessage.call(this, event);
        send.call(this, data);
      };
    });
    await button(page.getByRole('dialog'), 'Import').click();
    await shows(page.locator('#summary'), ['The change has taken effect.']);
    await shows(fault(page), []);
    assert.equal((await suite.values('lost/')).a, '1');
  });

  test("errors name the console's remedy", async (t) => {
    const page = await suite.open(t, 'keys/shape/');
    await importText(page, '{"db": {"host": "a"}, "PATH": "/bin"}');
    await button(page, 'Import').click();
    await page
      .locator('input[type=file]')
      .setInputFiles({ name: 'a.json', mimeType: 'text/plain', buffer: Buffer.from('\n') });
    await shows(fault(page), ['Could not read a.json. It is empty.']);
    await page.getByLabel('File contents').fill('{"db": "off", "PATH": "/bin"}');
    await shows(fault(page), [/a section; to replace the old one, select Delete\.$/]);
    await choose(page, 'Delete');
    await shows(page.locator('#summary'), [/1 to delete/]);
    await button(page, 'Cancel').click();

    await suite.put({ 'shape/quote': `"it's"` });
    await button(page, 'Export').click();
    await choose(page, '.env');
    await page.getByLabel('Write db/host as DB_HOST').uncheck();
    await shows(fault(page), [/select “Write db\/host as DB_HOST”/]);
    const text = await fault(page).innerText();
    assert.equal(text.match(/export JSON or YAML instead/g)?.length, 2, text);
    assert.doesNotMatch(text, /--/);
  });

  test('a refused undo points to Restore', async (t) => {
    await suite.put({ 'gone/a': '1', 'gone/b': '2' });
    const page = await suite.open(t, 'keys/gone/');
    await inFolderMenu(page, 'Delete folder…');
    await confirm(page, 'Delete');
    await suite.put({ 'gone/a': 'other' });
    await page.locator('#toast').getByRole('button', { name: /^Undo/ }).click();
    await shows(fault(page), [/gone\/a has been modified/]);
    await shows(page.locator('.plan'), [/“Restore to a point in time”/]);
  });

  test("a dialog's error about an outage clears when the member is back", async (t) => {
    const complaints = [/ERR_CONNECTION_(REFUSED|RESET)|WebSocket connection to/];
    const page = await suite.open(t, 'keys/outage/', { complaints });
    await button(page, 'Import').click();
    await page.getByLabel('File contents').waitFor();
    await suite.kill();
    await page.getByLabel('File contents').fill('{"a": 1}');
    await shows(fault(page), [/^The cluster did not respond because it is unreachable[^-:]*$/]);
    await suite.serve();
    await shows(page.locator('#summary'), ['1 key to add']);
    await shows(fault(page), []);
  });
});
