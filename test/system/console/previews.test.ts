import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Client } from '@lockstep/client';
import type { Page } from 'playwright-core';
import { noEtcd } from '../../support/etcd/etcd-process.ts';
import { startGateways } from '../../support/gateways/gateways.ts';
import { noBrowser } from '../../support/processes/browser.ts';
import {
  button,
  ConsoleSuite,
  confirm,
  importText,
  inFolderMenu,
  shows,
} from '../support/console-page.ts';

describe('what the console shows before it writes', { skip: noBrowser }, () => {
  const suite = new ConsoleSuite();
  const plan = (page: Page) => page.locator('.plan li');

  test("an import shows its format, its strings and the schema's objections", async (t) => {
    await suite.put({ '.lockstep-schema/app/': '{"properties":{"mode":{"const":"live"}}}' });
    const page = await suite.open(t, 'keys/app/');
    await button(page, 'Import').click();
    await page.getByLabel('File contents').fill('mode: test\npin: "12345"\nport: 12345');
    await shows(page.locator('#dialog-fault'), [/invalid JSON.* if this is YAML, select that/]);
    await page.getByRole('dialog').getByText('YAML', { exact: true }).click();
    await shows(plan(page), ['add app/mode test', 'add app/pin text 12345', 'add app/port 12345']);
    await shows(page.locator('#dialog-fault'), [
      'The schema will reject this import: app/mode must be "live"',
    ]);
  });

  test('behind a gateway, an import may add no violation of the schema', {
    skip: noEtcd,
  }, async (t) => {
    const { endpoints } = await startGateways(t, { gateways: 1 });
    const client = new Client({ endpoints });
    t.after(() => client.close());
    await client.put('.lockstep-schema/app/', '{"additionalProperties":{"type":"integer"}}');
    await client.put('app/old', 'invalid');
    const page = await suite.open(t, 'keys/app/', { addresses: endpoints });
    await button(page, 'Import').click();
    await page.getByLabel('File contents').fill('{"old": "invalid", "port": "many"}');
    await shows(page.locator('#dialog-fault'), [/import: app\/port must be integer, not string$/]);
    await button(page.getByRole('dialog'), 'Import').and(page.locator(':disabled')).waitFor();
    await page.getByLabel('File contents').fill('{"old": "invalid", "port": 80}');
    await confirm(page, 'Import');
    assert.equal((await client.get('app/port'))?.value, '80');
    await page.close();
  });

  test('editing an earlier version warns if it would not keep its type', async (t) => {
    const page = await suite.open(t, 'keys/past/');
    await importText(page, '{"k": "1.10"}');
    await importText(page, '{"k": 2}');
    await page.evaluate("location.hash = '#keys/past/k'");
    await page.getByRole('button', { name: 'Compare version 1' }).click();
    await button(page, 'Edit this version').press('Enter');
    await shows(page.locator('#type-change'), [/was text, but will be saved as number/]);
  });

  test('a deletion has its own restore point, even in the second of an edit', async (t) => {
    await suite.put({ 'gone/a': 'old', 'gone/b': 'old' });
    await suite.client.put('gone/a', 'edited');
    await suite.client.delete({ prefix: 'gone/' });
    const page = await suite.open(t, 'keys/gone/');
    await inFolderMenu(page, 'Restore to a point in time…');
    await page.getByLabel('2 keys deleted').check();
    await confirm(page, 'Restore');
    assert.deepEqual(await suite.values('gone/'), { a: 'edited', b: 'old' });
  });

  test('a new key that is only a folder needs a name, or a second confirmation', async (t) => {
    const page = await suite.open(t, 'keys/bare/');
    await button(page, 'New key').click();
    await button(page, 'Create').click();
    await shows(page.locator('#new-key-fault'), [/has no name/]);
    assert.deepEqual(await suite.values('bare/'), {});
  });

  test('a .env export says which names it cannot spell', async (t) => {
    await suite.put({ 'env/名前': 'a', 'env/db/host': 'b' });
    const page = await suite.open(t, 'keys/env/');
    await button(page, 'Export').click();
    await page.getByRole('dialog').getByText('.env', { exact: true }).click();
    await shows(page.locator('#dialog-fault'), [/^The name 名前 becomes __, [^.]*\.$/]);
  });
});
