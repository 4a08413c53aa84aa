import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { Client, op } from '@lockstep/client';
import type { Page } from 'playwright-core';
import { noEtcd } from '../../support/etcd/etcd-process.ts';
import { startGateways } from '../../support/gateways/gateways.ts';
import { noBrowser } from '../../support/processes/browser.ts';
import { lockstep, temporaryDirectory, until } from '../../support/processes/processes.ts';
import {
  button,
  ConsoleSuite,
  confirm,
  downloaded,
  editor,
  inFolderMenu,
  keyPanel,
  replaceText,
  row,
  shows,
  textIn,
} from '../support/console-page.ts';

describe('changing keys in the console', { skip: noBrowser }, () => {
  const suite = new ConsoleSuite();
  const dialog = (page: Page) => page.getByRole('dialog');
  const plan = (page: Page) => page.locator('.plan li');

  async function type(page: Page, text: string): Promise<void> {
    await button(page, 'Edit').click();
    await replaceText(page, text);
  }

  async function save(page: Page): Promise<void> {
    await button(page, 'Save').click();
    await shows(page.locator('form:has(#draft)'), []);
  }

  test('warns when Enter adds a line break to a one-line value, and removes it on request', async (t) => {
    await suite.client.put('enter/host', 'db-1');
    const page = await suite.open(t, 'keys/enter/host');
    const warning = page.locator('#line-break');
    await type(page, 'db-2');
    await page.keyboard.press('Enter');
    await button(warning, 'Remove line break').click();
    await warning.waitFor({ state: 'detached' });
    await save(page);
    assert.deepEqual(await suite.values('enter/'), { host: 'db-2' });

    await type(page, 'db-2\ndb-3');
    await warning.waitFor();
    await save(page);
    assert.deepEqual(await suite.values('enter/'), { host: 'db-2\ndb-3' });

    await button(page, 'New key').click();
    await replaceText(page, 'one', 'new-value');
    await page.keyboard.press('Enter');
    await warning.waitFor();
    await page.keyboard.type('two');
    await warning.waitFor({ state: 'detached' });
  });

  test('keeps the lease, the long numbers and the layout of JSON, and refuses invalid JSON', async (t) => {
    const { id } = await suite.client.leases.grant({ ttl: 600 });
    await suite.client.put('edit/a', '{"n":12345678901234567890}', { lease: id });
    const page = await suite.open(t, 'keys/edit/a');
    await button(page, 'Edit').click();
    assert.equal(await textIn(page), '{\n  "n": 12345678901234567890\n}');
    await replaceText(page, '{"n": 1');
    await button(page, 'Save').click();
    await page
      .locator('#draft-fault')
      .getByText(/Invalid JSON/)
      .waitFor();
    assert.equal((await suite.client.get('edit/a'))?.version, 1);
    await replaceText(page, '{"n": 12345678901234567891}');
    await save(page);
    const kv = await suite.client.get('edit/a');
    assert.deepEqual([kv?.value, kv?.lease], ['{"n":12345678901234567891}', id]);
  });

  test('does not save what the readers of an imported folder would ignore or misread', async (t) => {
    const file = join(temporaryDirectory(), 'app.json');
    await writeFile(file, '{"admins": {"ada": true}, "pool": 10}');
    await lockstep(['import', file, 'guarded/', '--yes', '--endpoints', suite.address]);
    const before = await suite.values('guarded/');
    const page = await suite.open(t, 'keys/guarded/pool');
    await type(page, '8o');
    await button(page, 'Save').click();
    await page.getByText(/is a number, but programs would get a string/).waitFor();
    await replaceText(page, '80');
    await save(page);

    await button(page, 'New key').click();
    await replaceText(page, '{}', 'new-value');
    for (const [key, fault] of [
      ['guarded/admins', /guarded\/admins is a section/],
      ['guarded/pool/size', /guarded\/pool is stored as a single value/],
    ] as const) {
      await page.getByRole('textbox', { name: 'Key' }).fill(key);
      await button(page, 'Create').click();
      await page.getByText(fault).waitFor();
    }
    assert.deepEqual(await suite.values('guarded/'), { ...before, pool: '80' });
  });

  test('keeps the line breaks of a value', async (t) => {
    await suite.client.put('lines/crlf', 'first=1\r\nsecond=2\r\n');
    const page = await suite.open(t, 'keys/lines/crlf');
    await button(page, 'Edit').click();
    await page.keyboard.press('Control+End');
    await page.keyboard.type('third=3\n');
    await save(page);
    assert.deepEqual(await suite.values('lines/'), { crlf: 'first=1\r\nsecond=2\r\nthird=3\r\n' });
  });

  test('keeps unsaved text at a click on another key, at Back and behind another view', async (t) => {
    await suite.put({ 'unsaved/a': 'old', 'unsaved/b': 'other' });
    const page = await suite.open(t, 'keys/unsaved/');
    await row(page, 'a').click();
    await type(page, 'mine');
    await page.goBack();
    await page.getByText('You have unsaved changes').waitFor();
    await editor(page).pressSequentially('!');
    await page.getByText('You have unsaved changes').waitFor({ state: 'detached' });
    await row(page, 'b').click();
    await page.getByText('You have unsaved changes').waitFor();
    assert.equal(await page.evaluate(() => location.hash), '#keys/unsaved/a');
    await page.getByRole('link', { name: 'Members' }).click();
    await page.locator('.columns').waitFor();
    await page.getByRole('link', { name: 'Keys', exact: true }).click();
    assert.equal(await textIn(page), 'mine!');
  });

  test('shows a conflict and overwrites the other value only after a confirmation', async (t) => {
    await suite.client.put('conflict/a', 'old');
    const page = await suite.open(t, 'keys/conflict/a');
    await type(page, 'mine');
    await suite.client.put('conflict/a', 'theirs');
    await page.locator('#conflict').getByText('theirs', { exact: true }).waitFor();
    assert.equal(await button(page, 'Save').isDisabled(), true);
    await editor(page).press('Control+Enter');
    assert.deepEqual(await suite.values('conflict/'), { a: 'theirs' });
    await page.getByRole('button', { name: /Keep my changes/ }).click();
    await suite.client.delete('conflict/a');
    await page.getByRole('button', { name: /recreate the key/ }).click();
    await save(page);
    assert.deepEqual(await suite.values('conflict/'), { a: 'mine' });
  });

  test('shows the other change of a long value as a difference, and merges it', async (t) => {
    const limits = (changes: object) =>
      JSON.stringify({
        ...Object.fromEntries(Array.from({ length: 60 }, (_, at) => [`limit${at}`, at])),
        ...changes,
      });
    await suite.client.put('merge/a', limits({}));
    const page = await suite.open(t, 'keys/merge/a');
    await type(page, JSON.stringify(JSON.parse(limits({ limit3: 300, limit50: 1 })), null, 2));
    await suite.client.put('merge/a', limits({ limit51: 5100 }));
    await shows(page.locator('#conflict :is(del, ins)'), ['"limit51": 51,', '"limit51": 5100,']);
    await button(page, 'Merge both changes').click();
    await editor(page).press('Control+Z');
    await suite.client.put('merge/a', limits({ limit51: 5100, limit3: 7, limit9: 900 }));
    await shows(page.locator('#conflict .lost'), ['limit3: 7']);
    await button(page, 'Merge the rest').click();
    await save(page);
    assert.deepEqual(await suite.values('merge/'), {
      a: limits({ limit3: 300, limit9: 900, limit50: 1, limit51: 5100 }),
    });
  });

  test('offers no merge of a list that both sides have changed', async (t) => {
    const list = (...hosts: [string, boolean][]) =>
      JSON.stringify(
        hosts.map(([host, enabled]) => ({ enabled, host })),
        null,
        2,
      );
    await suite.client.put('upstreams/a', list(['web-1', true], ['web-3', true]));
    const page = await suite.open(t, 'keys/upstreams/a');
    await type(page, list(['web-1', true], ['web-3', false]));
    await suite.client.put('upstreams/a', list(['web-1', true], ['web-2', true], ['web-3', true]));
    await shows(page.locator('#conflict button'), [
      'Discard my changes',
      'Keep my changes (saving will overwrite theirs)',
    ]);
    assert.equal(await button(page, 'Save').isDisabled(), true);
  });

  test('loads the editor only for an edit, and edits without it if it cannot be loaded', async (t) => {
    await suite.client.put('plain/a', 'old');
    const page = await suite.open(t, 'keys/plain/a', { complaints: [/ERR_FAILED/] });
    await button(page, 'Edit').waitFor();
    const loaded = await page.evaluate(() => performance.getEntries().map(({ name }) => name));
    assert.doesNotMatch(loaded.join(), /code-editor|schema-worker/);
    await page.route(/code-editor/, (route) => route.abort());
    await Promise.all([page.waitForEvent('requestfailed'), button(page, 'Edit').click()]);
    await page.locator('#draft textarea').fill('new');
    await save(page);
    assert.deepEqual(await suite.values('plain/'), { a: 'new' });
  });

  test('shows the schema of a folder, and checks a value against it while it is typed', async (t) => {
    await suite.put({ 'shop/db/pool': '5', 'shop/name': 'a' });
    const pool = { type: 'integer', maximum: 50 };
    const schema = { properties: { db: { properties: { pool }, additionalProperties: false } } };
    await suite.put({ '.lockstep-schema/shop/': JSON.stringify(schema) });
    const page = await suite.open(t, 'keys/shop/db/pool');
    await page.getByRole('link', { name: 'schema', exact: true }).waitFor();
    await type(page, '500');
    await shows(page.locator('.verdict p'), ['shop/db/pool must be <= 50.']);
    await shows(page.locator('.schema pre'), ['{ "type": "integer", "maximum": 50 }']);
    await editor(page).press('Backspace');
    await shows(page.locator('.verdict p'), ['The value matches the schema.']);
    await page.keyboard.type('o');
    await shows(page.locator('.verdict p, #type-change'), [/^shop\/db\/pool must be integer/]);
    const [field, objection, submit] = await Promise.all(
      [editor(page), page.locator('#objections'), button(page, 'Save')].map((one) =>
        one.boundingBox(),
      ),
    );
    assert.ok(field.y < objection.y && objection.y < submit.y, 'it is between the field and Save');
    await editor(page).press('Backspace');
    await save(page);
    await button(page, 'New key').click();
    await page.getByRole('textbox', { name: 'Key' }).fill('shop/db/pol');
    await shows(page.locator('.verdict p'), ['shop/db/pol is not allowed (did you mean pool?).']);
  });

  test('takes a new value that begins like JSON for JSON, warns of a space, and undoes the key', async (t) => {
    const page = await suite.open(t, 'keys/fresh/');
    await button(page, 'New key').click();
    await page.getByRole('textbox', { name: 'Key' }).fill('fresh/a ');
    await replaceText(page, '{"a":1,}', 'new-value');
    await button(page, 'Create').click();
    await shows(page.locator('#new-key-fault, #new-value-fault'), [
      /ends with a space/,
      /^Invalid JSON/,
    ]);
    await replaceText(page, 'db-1 ', 'new-value');
    await button(page, 'Create').click();
    await shows(page.locator('.canvas :is(.name, .content)'), ['a␣', 'db-1␣']);
    await button(page, 'Undo').click();
    await page.getByText('The change to fresh/a␣ was undone.').waitFor();
    assert.deepEqual(await suite.values('fresh/'), {});
  });

  test('restores a deleted folder to a time, without the records of programs', async (t) => {
    await suite.put({ 'lost/a': '1', 'lost/in/b': '2' });
    const { writtenAt } =
      (await suite.client
        .put('lost/mail.last-run', '{"number":1,"startedAt":1}')
        .then(() => suite.client.get('lost/mail.last-run'))) ?? {};
    await until('the next second has begun', async () => Date.now() > Number(writtenAt) + 1_100);
    await suite.client.delete({ prefix: 'lost/' });
    const page = await suite.open(t, 'keys/lost/');
    await inFolderMenu(page, 'Restore to a point in time…');
    await page.getByLabel(/^\s*Before .* 2 keys deleted/).check();
    await shows(plan(page), ['add lost/a 1', 'add lost/in/b 2']);
    await confirm(page, 'Restore');
    assert.deepEqual(await suite.values('lost/'), { a: '1', 'in/b': '2' });
  });

  test('restores a folder to a revision through a gateway, because an etcd knows no times', {
    skip: noEtcd,
  }, async (t) => {
    const { endpoints } = await startGateways(t, { members: 1 });
    const client = new Client({ endpoints });
    t.after(() => client.close());
    await client.put('lost/a', '1');
    await client.put('lost/a', '2');
    const page = await suite.open(t, 'keys/lost/', { addresses: endpoints });
    await inFolderMenu(page, 'Restore to a point in time…');
    await page
      .getByLabel(/^\s*Before revision \d+ a written/)
      .first()
      .check();
    await confirm(page, 'Restore');
    assert.equal((await client.get('lost/a'))?.value, '1');
    await page.close();
  });

  test('undoes one change of several keys and keeps later ones, unless they touch its keys', async (t) => {
    await suite.put({ 'undo/a': '1', 'undo/c': '1' });
    await suite.client.txn({ success: [op.put('undo/a', '2'), op.put('undo/b', '2')] });
    for (const value of ['2', '3']) await suite.client.put('undo/c', value);
    const page = await suite.open(t, 'keys/undo/');
    await button(page, 'Undo this change to c').nth(1).click();
    await page.getByText('these keys have been modified since that change: undo/c').waitFor();
    await button(dialog(page), 'Cancel').click();
    await button(page, 'Undo this change to 2 keys').click();
    await shows(plan(page), ['change undo/a 2 1', 'delete undo/b 2']);
    await confirm(page, 'Undo');
    assert.deepEqual(await suite.values('undo/'), { a: '1', c: '3' });
  });

  test('does not overwrite a change that its watch has not reported yet', async (t) => {
    await suite.client.put('race/a', 'old');
    const page = await suite.open(t, 'keys/race/a');
    await type(page, 'mine');
    // Both writes happen in one turn of the page's event loop, before the page can receive the
    // event of the first write.
    const status = await button(page, 'Save').evaluate((saveButton: HTMLElement) => {
      const request = new XMLHttpRequest();
      request.open('PUT', '/v1/kv/race/a', false);
      request.send('theirs');
      saveButton.click();
      return request.status;
    });
    assert.equal(status, 200);
    await page.locator('#conflict').getByText('theirs', { exact: true }).waitFor();
    assert.deepEqual(await suite.values('race/'), { a: 'theirs' });
  });

  test('creates a key, refuses an existing key or invalid input, and deletes after a confirmation', async (t) => {
    await suite.client.put('new/taken', 'old');
    const page = await suite.open(t, 'keys/new/');
    await button(page, 'New key').click();
    const key = page.getByRole('textbox', { name: 'Key' });
    assert.equal(await key.inputValue(), 'new/');
    for (const [name, fault] of [
      ['', /key cannot be empty/],
      ['new/taken', /already exists/],
    ] as const) {
      await key.fill(name);
      await button(page, 'Create').click();
      await page.getByText(fault).waitFor();
    }
    await key.fill('new/bytes');
    await page.getByText('Hex', { exact: true }).click();
    await replaceText(page, 'ff 0', 'new-value');
    await button(page, 'Create').click();
    await page
      .locator('#new-value-fault')
      .getByText(/odd number of hexadecimal digits/)
      .waitFor();
    await replaceText(page, 'ff 00', 'new-value');
    await button(page, 'Create').click();
    await page.locator('#value').getByText('ff 00').waitFor();
    await button(keyPanel(page), 'Delete').click();
    await page.getByText('Delete this key?').waitFor();
    assert.deepEqual((await suite.client.get('new/bytes'))?.valueBytes, Uint8Array.of(255, 0));
    await button(keyPanel(page), 'Delete').click();
    await page.getByText('This key does not exist.').waitFor();
    assert.deepEqual(await suite.values('new/'), { taken: 'old' });
  });

  test('shows what each version has changed, and restores a version in one click', async (t) => {
    for (const pool of [5, 6, 7]) await suite.client.put('past/a', `{"host":"db","pool":${pool}}`);
    const page = await suite.open(t, 'keys/past/a');
    await shows(page.locator('.history del'), ['"pool": 6', '"pool": 5']);
    await page.getByRole('button', { name: 'Compare version 1' }).click();
    await shows(page.locator('#comparison :is(del, ins)'), ['"pool": 7', '"pool": 5']);
    await button(page, 'Restore version 2').click();
    await shows(page.locator('.history del'), ['"pool": 7', '"pool": 6', '"pool": 5']);
    assert.deepEqual(await suite.values('past/'), { a: '{"host":"db","pool":6}' });
    await suite.client.compact((await suite.client.put('other', '')).header.revision);
    await page.reload();
    await page.getByText('Older versions are no longer available.').waitFor();
    await shows(page.locator('.history .change'), [/^Changed/]);
  });

  test('restores a version with the type that it had', async (t) => {
    const file = join(temporaryDirectory(), 'app.json');
    const command = (...words: string[]) => lockstep([...words, '--endpoints', suite.address]);
    for (const text of ['{"pin":"1234","debug":false}', '{"debug":"verbose"}']) {
      await writeFile(file, text);
      await command('import', file, 'kinds/', '--delete', '--yes');
    }
    const page = await suite.open(t, 'keys/kinds/debug');
    await button(page, 'Restore version 1').click();
    await confirm(page, 'Restore');
    await page.evaluate("location.hash = '#keys/kinds/pin'");
    await button(page, 'Restore').click();
    await confirm(page, 'Restore');
    const { stdout } = await command('export', 'kinds/');
    assert.deepEqual(JSON.parse(stdout), { debug: false, pin: '1234' });
  });

  test('undoes the change of a type together with that of a value', async (t) => {
    const file = join(temporaryDirectory(), 'app.json');
    const command = (...words: string[]) => lockstep([...words, '--endpoints', suite.address]);
    for (const text of ['{"name":"a","web":{"on":true}}', '{"name":"b","web":{"on":"true"}}']) {
      await writeFile(file, text);
      await command('import', file, 'both/', '--yes');
    }
    const page = await suite.open(t, 'keys/both/');
    await page.locator('.log .undo').first().click();
    await confirm(page, 'Undo');
    const { stdout } = await command('export', 'both/');
    assert.deepEqual(JSON.parse(stdout), { name: 'a', web: { on: true } });
  });

  test('undoes a rename together with the move of its schema', async (t) => {
    const [schema, old, recent] = ['{"required":["pool"]}', 'ruled/old/', 'ruled/new/'];
    await suite.put({ [`${old}pool`]: '1', [`.lockstep-schema/${old}`]: schema });
    await suite.client.txn({
      success: [
        op.delete(`${old}pool`),
        op.delete(`.lockstep-schema/${old}`),
        op.put(`${recent}pool`, '1'),
        op.put(`.lockstep-schema/${recent}`, schema),
      ],
    });
    const page = await suite.open(t, `keys/${recent}`);
    await page.locator('.log .undo').first().click();
    await confirm(page, 'Undo');
    assert.deepEqual(await suite.values('.lockstep-schema/ruled/'), { 'old/': schema });
  });

  test('undoes a whole change, also the keys that the page does not list, and shows its deletions first', async (t) => {
    const names = Array.from({ length: 250 }, (_, at) => `k${at}`);
    await suite.client.txn({
      large: true,
      success: names.map((name) => op.put(`moved/a/${name}`, name)),
    });
    const moves = names.flatMap((name) => [
      op.delete(`moved/a/${name}`),
      op.put(`moved/b/${name}`, name),
    ]);
    await suite.client.txn({ large: true, success: moves });
    const page = await suite.open(t, 'keys/moved/b/');
    await page.locator('.log .undo').first().click();
    await shows(plan(page).first().locator('.tag'), ['delete']);
    await confirm(page, 'Undo');
    assert.deepEqual(
      await suite.values('moved/'),
      Object.fromEntries(names.map((name) => [`a/${name}`, name])),
    );
  });

  test('switches no other flag when the chosen key is deleted, and the same one when rows move', async (t) => {
    for (const name of ['b', 'c', 'd']) await suite.client.put(`cursor/${name}`, 'true');
    const page = await suite.open(t, 'keys/cursor/');
    await row(page, 'd').waitFor();
    const press = (key: string) => page.locator('#key-rows').press(key);
    await press('Home');
    await suite.client.delete('cursor/b');
    await row(page, 'b').waitFor({ state: 'detached' });
    await press(' ');
    await press('End');
    await suite.client.put('cursor/a', 'true');
    await row(page, 'a').waitFor();
    await press(' ');
    await page.getByText('cursor/d is now false').first().waitFor();
    assert.deepEqual(await suite.values('cursor/'), { a: 'true', c: 'true', d: 'false' });
  });

  test('restores a key that was deleted before the page was opened', async (t) => {
    await suite.client.put('gone/a', 'last\r\n');
    await suite.client.delete('gone/a');
    const page = await suite.open(t, 'keys/gone/');
    await page.locator('.log .deleted').getByRole('link', { name: 'a' }).click();
    await button(page, 'Restore').click();
    await row(page, 'a').waitFor();
    assert.deepEqual(await suite.values('gone/'), { a: 'last\r\n' });
  });

  test('duplicates and renames a key, each with its difference first', async (t) => {
    await suite.client.put('one/a', 'value');
    const page = await suite.open(t, 'keys/one/a');
    await button(page, 'Duplicate').click();
    await shows(plan(page), ['add one/a-copy value']);
    await confirm(page, 'Duplicate');
    await page.getByRole('heading', { name: 'one/a-copy' }).waitFor();
    await button(keyPanel(page), 'Rename').click();
    await page.getByLabel('New name').fill('one/b');
    await shows(plan(page), ['delete one/a-copy value', 'add one/b value']);
    assert.deepEqual(await suite.values('one/'), { a: 'value', 'a-copy': 'value' });
    await confirm(page, 'Rename');
    assert.deepEqual(await suite.values('one/'), { a: 'value', b: 'value' });
  });

  test('copies a folder only as it was shown, and undoes the copy', async (t) => {
    await suite.put({ 'test/a': '1', 'test/b': '2', 'live/a': '0', 'live/c': '3' });
    const page = await suite.open(t, 'keys/test/');
    await inFolderMenu(page, 'Copy folder…');
    await page.getByLabel('Destination folder').fill('test/inner');
    await page.getByText('One of these folders is inside the other').waitFor();
    await page.getByLabel('Destination folder').fill('live');
    await page.getByLabel('Delete keys that').check();
    await shows(plan(page), ['change live/a 0 1', 'add live/b 2', 'delete live/c 3']);
    await suite.client.put('live/a', 'theirs');
    await button(dialog(page), 'Copy').click();
    await page.getByText(/The store has changed since the diff was shown/).waitFor();
    await shows(plan(page), ['change live/a theirs 1', 'add live/b 2', 'delete live/c 3']);
    assert.deepEqual(await suite.values('live/'), { a: 'theirs', c: '3' });
    await confirm(page, 'Copy');
    assert.deepEqual(await suite.values('live/'), { a: '1', b: '2' });
    await suite.client.put('live/later', 'stays');
    await button(page, 'Undo').click();
    await confirm(page, 'Undo');
    assert.deepEqual(await suite.values('live/'), { a: 'theirs', c: '3', later: 'stays' });
  });

  test('refuses an undo that would drop the type of a later value', async (t) => {
    const shape = (names: object) => JSON.stringify({ indent: '  ', shape: names });
    await suite.put({ 'draft/a': '1', 'draft/.lockstep-document': shape({ a: 1 }) });
    const page = await suite.open(t, 'keys/draft/');
    await inFolderMenu(page, 'Copy folder…');
    await page.getByLabel('Destination folder').fill('final');
    await confirm(page, 'Copy');
    await suite.put({ 'final/pin': '1234', 'final/.lockstep-document': shape({ a: 1, pin: 1 }) });
    await button(page, 'Undo').click();
    await shows(page.locator('#dialog-fault'), [/^This document has been modified since/]);
    await button(dialog(page), 'Cancel').click();
    await page.locator('.log .undo').last().click();
    await confirm(page, 'Undo');
    const { stdout } = await lockstep(['export', 'final/', '--endpoints', suite.address]);
    assert.deepEqual(JSON.parse(stdout), { pin: '1234' });
  });

  test('renames and deletes a folder, but not the keys of running programs', async (t) => {
    const { id } = await suite.client.leases.grant({ ttl: 600 });
    await suite.client.put('move/old/alive', 'x', { lease: id });
    await suite.client.put('move/old/a', '1');
    const page = await suite.open(t, 'keys/move/old/');
    await inFolderMenu(page, 'Rename folder…');
    await page.getByLabel('New name').fill('move/new');
    await page.getByText('Skipped move/old/alive').waitFor();
    await confirm(page, 'Rename');
    assert.deepEqual(await suite.values('move/'), { 'new/a': '1', 'old/alive': 'x' });
    await page
      .getByRole('navigation', { name: 'Path' })
      .getByRole('link', { name: 'move' })
      .click();
    await row(page, 'new/a').waitFor();
    await inFolderMenu(page, 'Delete folder…');
    await shows(plan(page), ['delete move/new/a 1']);
    await confirm(page, 'Delete');
    assert.deepEqual(await suite.values('move/'), { 'old/alive': 'x' });
  });

  test('shows why a schema refuses a save or an import, and keeps the text', async (t) => {
    await suite.put({ 'typed/port': '5432' });
    await suite.put({ '.lockstep-schema/typed/': '{"properties":{"port":{"type":"integer"}}}' });
    const refusal = /^Schema validation failed for typed\/: typed\/port .*integer/;
    const page = await suite.open(t, 'keys/typed/port');
    await type(page, '54x');
    await button(page, 'Save').click();
    await shows(page.locator('#draft-fault'), [refusal]);
    assert.equal(await textIn(page), '54x');
    await button(page, 'Cancel').click();
    await button(page, 'Import').click();
    await page.getByLabel('File contents').fill('{"port": "many"}');
    await button(dialog(page), 'Import').click();
    await shows(page.locator('#dialog-fault'), [refusal]);
    assert.equal(await page.getByLabel('File contents').inputValue(), '{"port": "many"}');
    assert.deepEqual(await suite.values('typed/'), { port: '5432' });
  });

  test('rejects an import that misspells a map, as the CLI does, and takes the corrected file', async (t) => {
    const blocked = { additionalProperties: { type: 'boolean' } };
    const schema = JSON.stringify({ properties: { blocked }, required: ['blocked'] });
    await suite.put({ 'maps/blocked/t7': 'true', '.lockstep-schema/maps/': schema });
    const typo = '{"blokced": {"t8": true}}';
    const rejection =
      /maps\/blocked is missing; maps\/blokced\/ looks like a misspelling of blocked/;
    const path = join(temporaryDirectory(), 'maps.json');
    await writeFile(path, typo);
    const args = ['import', path, 'maps/', '--delete', '--yes', '--endpoints', suite.address];
    const [page, { stderr }] = await Promise.all([suite.open(t, 'keys/maps/'), lockstep(args)]);
    assert.match(stderr, rejection);

    await button(page, 'Import').click();
    await page.getByLabel('File contents').fill(typo);
    await dialog(page).getByText('Delete', { exact: true }).click();
    await shows(page.locator('#summary'), ['1 key to add, 1 to delete']);
    await button(dialog(page), 'Import').click();
    await shows(page.locator('#dialog-fault'), [rejection]);
    assert.deepEqual(await suite.values('maps/'), { 'blocked/t7': 'true' });

    await page.getByLabel('File contents').fill(typo.replace('blokced', 'blocked'));
    await plan(page).getByText('blocked/t8').waitFor();
    await confirm(page, 'Import');
    assert.equal(await suite.client.get('maps/blocked/t7'), undefined);
    assert.equal((await suite.client.get('maps/blocked/t8'))?.value, 'true');
  });

  test('asks what to do with keys that an imported file lacks, and empties no required map', async (t) => {
    const admins = { additionalProperties: { type: 'boolean' } };
    const schema = JSON.stringify({ properties: { admins }, required: ['admins'] });
    await suite.put({ 'team/admins/bob': 'true', '.lockstep-schema/team/': schema });
    const page = await suite.open(t, 'keys/team/');
    const choose = (label: string) => dialog(page).getByText(label, { exact: true }).click();
    await button(page, 'Import').click();
    await page.getByLabel('File contents').fill('{"limit": 5}');
    await dialog(page).getByText('1 key that the file lacks: team/admins/bob').waitFor();
    assert.ok(await button(dialog(page), 'Import').isDisabled());

    await choose('Delete');
    await shows(page.locator('#dialog-fault'), [/team\/admins is missing .*set it to {}/]);
    assert.ok(await button(dialog(page), 'Import').isDisabled());

    await choose('Keep');
    await shows(page.locator('#summary'), ['1 key to add']);
    await confirm(page, 'Import');
    assert.equal((await suite.client.get('team/admins/bob'))?.value, 'true');
    assert.equal((await suite.client.get('team/limit'))?.value, '5');
  });

  test('hides a chosen file with a password until the user asks for it', async (t) => {
    const path = join(temporaryDirectory(), 'db.yaml');
    await writeFile(path, 'password: hunter2\n');
    const page = await suite.open(t, 'keys/hidden/');
    await button(page, 'Import').click();
    await page.getByLabel('Choose a file').setInputFiles(path);
    await shows(page.locator('#summary'), ['1 key to add']);
    assert.equal(await page.getByLabel('File contents').count(), 0);
    assert.doesNotMatch(await dialog(page).innerText(), /hunter2/);
    await button(page, 'Show the file').click();
    assert.equal(await page.getByLabel('File contents').inputValue(), 'password: hunter2\n');
  });

  test('imports the same keys as the CLI, and exports the file again', async (t) => {
    const path = join(temporaryDirectory(), 'app.yaml');
    const yaml = 'db:\n  port: 5432\n  version: "1.10"\nhosts:\n  - a\n  - b\n';
    await writeFile(path, yaml);
    const [page] = await Promise.all([
      suite.open(t, 'keys/page/'),
      lockstep(['import', path, 'command/', '--yes', '--endpoints', suite.address]),
    ]);
    await button(page, 'Import').click();
    await page.getByLabel('File contents').fill('{\n"a": }');
    await page.getByText(/Line 2: invalid JSON/).waitFor();
    for (const _ of [1, 2, 3]) await page.keyboard.press('Escape');
    assert.equal(await page.getByLabel('File contents').inputValue(), '{\n"a": }');
    await page.getByLabel('Choose a file').setInputFiles(path);
    await shows(page.locator('#summary'), ['3 keys to add']);
    assert.deepEqual(await suite.values('page/'), {});
    await confirm(page, 'Import');
    assert.deepEqual(await suite.values('page/'), await suite.values('command/'));
    await button(page, 'Export').click();
    await page.getByText('.env', { exact: true }).click();
    await shows(page.locator('.plan'), [`DB_PORT=5432 DB_VERSION=1.10 HOSTS='["a","b"]'`]);
    await page.getByText('YAML', { exact: true }).click();
    await shows(page.locator('#summary'), ['page.yaml']);
    assert.equal(await downloaded(page), yaml);
  });
});
