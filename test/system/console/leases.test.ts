import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Session } from '@lockstep/client';
import { inspectMutex, Mutex, RwLock } from '@lockstep/locks';
import { noBrowser } from '../../support/processes/browser.ts';
import { button, ConsoleSuite, confirm, shows } from '../support/console-page.ts';

describe('many leases, and releases that someone else began', { skip: noBrowser }, () => {
  const suite = new ConsoleSuite();

  async function lease(t, keys) {
    const { id } = await suite.client.leases.grant({ ttl: 600 });
    t.after(() => suite.client.leases.revoke(id));
    await Promise.all(keys.map((key) => suite.client.put(key, '1', { lease: id })));
    return id;
  }

  async function session(t, ttl) {
    const opened = await Session.open(suite.client, { ttl });
    t.after(() => opened.close());
    return opened;
  }

  test('lists the first hundred by name, and finds the others by key, holder or ID', async (t) => {
    const nodes = (from, length) =>
      Promise.all(Array.from({ length }, (_, at) => lease(t, [`node/${from + at}`])));
    const ids = await nodes(0, 130);
    await new Mutex(await session(t, 300), 'zone', { identity: 'dave' }).acquire();
    const page = await suite.open(t, 'leases');
    const [names, status] = [page.locator('.lease th'), page.locator('.lock-search [role=status]')];
    await shows(
      names,
      Array.from({ length: 100 }, (_, at) => `node/${at}`),
    );
    // More than one refresh reads.
    ids.push(...(await nodes(130, 300)));
    await shows(status, ['Showing 100 of 431. Search to find the others.']);
    await page.keyboard.press('/');
    await page.keyboard.type('node/229');
    await shows(names, ['node/229']);
    await page.getByRole('searchbox').fill('dave');
    await shows(names, ['zone · dave']);
    await page.getByRole('searchbox').fill(ids[170]);
    await shows(names, ['node/170']);
    await page.getByRole('searchbox').fill('late');
    await shows(status, ['None found.']);
    await suite.client.put('other/late', '1', { lease: ids[220] });
    await shows(names, ['node/220']);
    await page.evaluate("location.hash = 'leases/banana'");
    await shows(page.locator('main .notice'), ['banana is not a lease ID.']);
  });

  test("the row and the Revoke dialog can list every key, and a job's history is named", async (t) => {
    const keys = Array.from({ length: 30 }, (_, at) => `svc/${100 + at}`);
    await lease(t, [...keys, 'backup.once/runs']);
    const page = await suite.open(t, 'leases');
    await page.getByRole('link', { name: '23 more' }).click();
    await shows(page.locator('.keys-of a'), ['backup.once/runs', ...keys]);
    await page.getByRole('button', { name: /^Revoke/ }).click();
    await shows(page.locator('dialog li'), [
      'The history of 1 job will be deleted, including any failures: backup.',
      /^30 keys will be deleted: .* and 20 more\.$/,
    ]);
    await page.getByText('Show all 31').click();
    await shows(page.locator('dialog pre'), [
      ['job record backup', ...keys.map((key) => `key ${key}`)].join(' '),
    ]);
  });

  test('an interrupted release shows for every operator, and can be finished', async (t) => {
    await new Mutex(await session(t, 5), 'deaf', { identity: 'worker-1' }).acquire();
    const next = new Mutex(await session(t, 300), 'deaf', { identity: 'worker-2' }).acquire();
    const [first, second] = [await suite.open(t, 'locks'), await suite.open(t, 'locks')];
    await button(first, 'Release…').click();
    await button(first.getByRole('dialog'), 'Release').click();
    await first.getByText('The holder has been notified').waitFor();
    await first.close();
    await shows(second.locator('.holder td:nth-of-type(2)'), [
      /^asked to stop .*Asked by someone in the console\. If it keeps the lock, release it again\.$/,
    ]);
    await button(second, 'Release…').click();
    await confirm(second, 'Release');
    await next;
    assert.equal((await inspectMutex(suite.client, 'deaf')).holder?.identity, 'worker-2');
    await shows(second.locator('.holder .tag'), ['held']);
  });

  test('the release of one reader does not promise the lock to a writer', async (t) => {
    const lock = new RwLock(await session(t, 300), 'table');
    await lock.read.acquire();
    new RwLock(await session(t, 300), 'table').write.acquire().catch(() => {});
    const page = await suite.open(t, 'locks');
    await shows(page.locator('.waiter .tag'), ['waiting to write']);
    await button(page, 'Release…').click();
    await shows(page.locator('dialog li'), [/./, /once all readers have released it\.$/]);
  });
});
