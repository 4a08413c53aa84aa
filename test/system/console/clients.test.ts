import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { LiveDocument } from '@lockstep/config';
import { WebSocket } from 'ws';
import { z } from 'zod';
import { noBrowser } from '../../support/processes/browser.ts';
import { warningsOf } from '../../support/warnings.ts';
import { ConsoleSuite, shows } from '../support/console-page.ts';

describe('clients and readers in the console', { skip: noBrowser }, () => {
  const suite = new ConsoleSuite();

  test('lists the connections, and shows what a client calls itself as text', async (t) => {
    const headers = { 'user-agent': '<img src=x onerror=alert(1)>' };
    const socket = new WebSocket(`ws://${suite.address}/v1/ws`, { headers });
    t.after(() => socket.terminate());
    for (let count = 0; count < 100; count++) await suite.client.range({ prefix: 'orders/' });
    const page = await suite.open(t, 'members');
    await page.getByRole('link', { name: 'Clients', exact: true }).click();
    const rows = page.locator('.clients tbody');
    await rows
      .filter({ hasText: new RegExp(`pid ${process.pid}.*kv.range orders/`, 's') })
      .waitFor();
    await rows.filter({ hasText: headers['user-agent'] }).waitFor();
    await rows.filter({ hasText: 'browser' }).first().waitFor();
    assert.equal(await page.locator('.clients img').count(), 0);
  });

  test("a folder's page names the reader that rejects a key, until that is fixed", async (t) => {
    warningsOf(t);
    await suite.put({ 'shop/pool': '5', 'other/a': '1' });
    const schema = z.object({ pool: z.number().max(50) });
    await using _ = await LiveDocument.open(suite.client, 'shop/', { schema });
    await suite.put({ 'shop/pool': '99' });
    const page = await suite.open(t, 'keys/shop/');
    await page.getByText('1 rejecting the settings').click();
    await shows(page.locator('.readers li .tag'), ['rejects shop/pool']);
    await suite.put({ 'shop/pool': '6' });
    await shows(page.locator('.readers li .tag'), ['up to date']);
    await page.goto(page.url().replace('shop/', 'other/'));
    await page.locator('.readers').waitFor({ state: 'detached' });
  });
});
