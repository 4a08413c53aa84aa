import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { type Client, Session } from '@lockstep/client';
import { Election, PeriodicJob } from '@lockstep/election';
import { Mutex, resizeSemaphore, Semaphore } from '@lockstep/locks';
import type { Locator, Page } from 'playwright-core';
import { noBrowser } from '../../support/processes/browser.ts';
import { button, ConsoleSuite, confirm, shows } from '../support/console-page.ts';

describe('the locks and leases in the console', { skip: noBrowser }, () => {
  const suite = new ConsoleSuite();
  let client: Client;
  let one: Session;
  let two: Session;

  before(async () => {
    await suite.started;
    client = suite.client;
    one = await Session.open(client, { ttl: 300 });
    two = await Session.open(client, { ttl: 300 });
  });

  const card = (page: Page, name: string) =>
    page.locator('tbody', { has: page.getByRole('link', { name, exact: true }) });
  const holders = (lock: Locator) => lock.locator('.holder');
  const waiting = (lock: Locator) => lock.locator('.waiter');

  test('shows the holder of a lock, its lease and the queue, and follows changes', async (t) => {
    const page = await suite.open(t, 'locks');
    await page.getByText('There are no active locks or elections.').waitFor();
    const held = await new Mutex(one, 'jobs/nightly', { identity: 'build-1' }).acquire();
    const lock = card(page, 'jobs/nightly');
    await holders(lock).getByText('build-1').waitFor();
    await holders(lock)
      .getByText(/requested \d+ s ago/)
      .waitFor();
    await holders(lock)
      .getByText(/\d min left of 5 min/)
      .waitFor();
    const second = new Mutex(two, 'jobs/nightly', { identity: 'build-2' }).acquire();
    await waiting(lock).getByText('build-2').waitFor();
    await waiting(lock)
      .getByText(/waiting\s+for \d+ s/)
      .waitFor();
    await lock.getByRole('link', { name: 'jobs/nightly' }).click();
    await page.reload();
    assert.equal(new URL(page.url()).hash, '#locks/jobs/nightly');
    await page.locator('tbody[data-reveal]', { hasText: 'build-1' }).waitFor();
    await held.release();
    await holders(lock).getByText('build-2').waitFor();
    await waiting(lock).waitFor({ state: 'detached' });
    await (await second).release();
    await page.getByText('No client is holding or waiting for jobs/nightly.').waitFor();
  });

  test('takes a lock from its holder after a question', async (t) => {
    const held = await new Mutex(one, 'stuck').acquire();
    held.lost.addEventListener('abort', () => held.release());
    const lock = card(await suite.open(t, 'locks'), 'stuck');
    await holders(lock).getByText(`pid ${process.pid}`).waitFor();
    await lock.getByRole('button', { name: 'Release…' }).click();
    await lock.page().getByText('may still be running when the next one starts.').waitFor();
    assert.equal(held.lost.aborted, false);
    await confirm(lock.page(), 'Release');
    await lock.waitFor({ state: 'detached' });
    assert.match(String(held.lost.reason), /forcibly released by someone in the console/);
  });

  test('warns of two holders before the key of a lock is deleted', async (t) => {
    const held = await new Mutex(one, 'raw', { identity: 'worker-1' }).acquire();
    t.after(() => held.release());
    const page = await suite.open(t, 'locks');
    await card(page, 'raw').getByRole('link', { name: 'worker-1' }).click();
    await button(page, 'Delete').click();
    await page.getByText('both may be running at the same time').waitFor();
  });

  test('shows the failed run of a job, and keeps its record out of the keys', async (t) => {
    const task = () => Promise.reject(new Error('SMTP refused'));
    const job = new PeriodicJob(client, 'mail', { everyMs: 3_600_000, task });
    const running = job.run({ onError: () => {} });
    t.after(() => Promise.all([job.stop(), running]));
    const page = await suite.open(t, 'jobs');
    await shows(card(page, 'mail'), [
      /^mail every 1 h failed just now Run 1: SMTP refused\. run 1 .* in (59|60) min /,
    ]);
    await client.put('mail.sender', 'shop');
    const keys = await suite.open(t, 'keys');
    await keys.getByText('mail.sender').first().waitFor();
    assert.equal(await keys.getByText('mail.last-run').count(), 0);
  });

  test('shows how many permits of a semaphore are in use, also after a resize', async (t) => {
    const permit = await new Semaphore(one, 'gpu', { identity: 'job-1', limit: 2 }).acquire();
    t.after(() => permit.release());
    const page = await suite.open(t, 'locks');
    const semaphore = card(page, 'gpu');
    await semaphore.getByText('semaphore, 1 of 2 in use').waitFor();
    await resizeSemaphore(client, 'gpu', 5);
    await semaphore.getByText('semaphore, 1 of 5 in use').waitFor();
  });

  test('shows the leader of an election, also of another program', async (t) => {
    const term = await new Election(client, 'billing', { identity: 'node-1' }).campaign();
    t.after(() => term.resign());
    // The key of a candidate of etcd's clients ends with the lease.
    const { id } = await client.leases.grant({ ttl: 600 });
    await client.put(`scheduler/${BigInt(id).toString(16)}`, 'node-2', { lease: id });
    const page = await suite.open(t, 'locks');
    await card(page, 'billing')
      .getByText(/leader\s+for \d+ s/)
      .waitFor();
    await holders(card(page, 'billing')).getByText('node-1').waitFor();
    await card(page, 'scheduler').getByText('lock or election').waitFor();
    await holders(card(page, 'scheduler'))
      .getByText(`unnamed client …${id.slice(-4)}`)
      .click();
    await page.locator('#value').getByText('node-2').waitFor();
    await client.leases.revoke(id);
  });

  test('says that Run now uses up a retry', async (t) => {
    const task = () => assert.fail('smtp is down');
    const options = { everyMs: 3_600_000, retries: 3, retryDelayMs: 600_000, task };
    const job = new PeriodicJob(client, 'retried', options);
    const running = job.run({ onError: () => {} });
    const page = await suite.open(t, 'jobs/retried');
    await page.getByText('Run 1 will be listed once it succeeds or has no retries left.').waitFor();
    await button(card(page, 'retried'), 'Run now…').click();
    await shows(page.locator('dialog li'), [/will retry run 1 now, which uses up one/, /./]);
    await confirm(page, 'Run now');
    await page.getByText('Run 1 of retried is being retried.').waitFor();
    await Promise.all([job.stop(), running]);
  });

  test('names leases by their keys, keeps their order, and revokes one after a confirmation', async (t) => {
    const lock = await new Mutex(one, 'build', { identity: 'worker-1' }).acquire();
    t.after(() => lock.release());
    const lease = async (key: string, ttl: number) => {
      const { id } = await client.leases.grant({ ttl });
      await client.put(key, '1', { lease: id });
    };
    await lease('lease/a', 500);
    await lease('lease/b', 100);
    const page = await suite.open(t, 'leases');
    const names = page.locator('.lease th', { hasNotText: /^lease …/ });
    await shows(names, ['build · worker-1', 'lease/a', 'lease/b']);
    await lease('added', 60);
    await shows(names, ['build · worker-1', 'lease/a', 'lease/b', 'added']);
    await page
      .locator('.lease', { hasText: 'lease/a' })
      .getByText(/left of 8 min/)
      .waitFor();
    await button(page, 'Revoke build · worker-1').click();
    await page.getByText('both may be running at the same time').waitFor();
    await button(page, 'Cancel').click();
    await button(page, 'Revoke lease/a').click();
    await shows(page.locator('dialog :is(h2, li)'), [
      'Revoke the lease for lease/a?',
      '1 key will be deleted: lease/a.',
    ]);
    assert.deepEqual(await suite.values('lease/'), { a: '1', b: '1' });
    await button(page, 'Revoke').click();
    await shows(names, ['build · worker-1', 'lease/b', 'added']);
    assert.deepEqual(await suite.values('lease/'), { b: '1' });
  });
});
