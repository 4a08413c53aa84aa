import assert from 'node:assert/strict';
import { beforeEach, describe, type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { op, Session } from '@lockstep/client';
import { markKeyOf } from '@lockstep/client/internal';
import { PeriodicJob } from '@lockstep/election';
import { CommandRuns } from '@lockstep/election/internal';
import { inspectMutex, Mutex } from '@lockstep/locks';
import { deleteEach } from '../../support/delete-each.ts';
import { noBrowser } from '../../support/processes/browser.ts';
import { hostOf, registerHosts } from '../support/console-fleet.ts';
import { button, ConsoleSuite, confirm, keyPanel, shows } from '../support/console-page.ts';
import { stageFailingJob, stageStuckLock } from '../support/troubled-cluster.ts';

const numbers = Array.from({ length: 150 }, (_, at) => String(at + 1).padStart(3, '0'));

describe('many jobs and locks in the console', { skip: noBrowser }, () => {
  const suite = new ConsoleSuite();

  beforeEach(async () => {
    await suite.started;
    await deleteEach(suite.client, '');
  });

  async function runCommand(name: string, error?: string): Promise<void> {
    const runs = new CommandRuns(suite.client, name, 60_000);
    await runs.start(1, 'db-1', {});
    await runs.end(1, { error, wasStopped: false }, {});
  }

  async function holdLocks(t, names: readonly string[]): Promise<Session> {
    const session = await Session.open(suite.client, { ttl: 300 });
    t.after(() => session.close());
    await Promise.all(
      names.map((name) => new Mutex(session, name, { identity: 'worker' }).acquire()),
    );
    return session;
  }

  /** Opens a page that counts the bytes it receives from the member. */
  async function openMetered(t: TestContext, fragment: string) {
    const page = await suite.newPage(t);
    const received = { bytes: 0 };
    page.on('websocket', (socket) =>
      socket.on('framereceived', ({ payload }) => (received.bytes += payload.length)),
    );
    await page.goto(`http://${suite.address}/#${fragment}`);
    await page.getByText('Connected', { exact: true }).waitFor();
    return { page, received };
  }

  test('names a holder whose event loop is blocked, although nobody waits', async (t) => {
    const { leaseId: lease } = await holdLocks(t, ['import']);
    const { holder } = await inspectMutex(suite.client, 'import');
    const block = { since: Date.now() - 600_000, isWithinMaxMs: false };
    const mark = markKeyOf('blocked', holder?.key ?? '');
    await suite.client.put(mark, JSON.stringify(block), { lease });
    const page = await suite.open(t, '');
    await shows(page.locator('.concern h3 a'), ['The holder of import may be hung']);
    await page.getByText('The event loop of worker is blocked.').waitFor();
    await page.getByRole('link', { name: 'Locks', exact: true }).click();
    await shows(page.locator('tbody th a'), ['import']);
    await page.getByText(/event loop blocked for 10/).waitFor();
  });

  test('checks all of them, lists problems first, and finds the others by name', async (t) => {
    await Promise.all(
      numbers.map((n) => runCommand(`job-${n}`, n === '140' ? 'exit 3' : undefined)),
    );
    await holdLocks(
      t,
      numbers.map((n) => `lock-${n}`),
    );
    t.after((await stageStuckLock(suite.client, 'z-deploy')).end);
    const page = await suite.open(t, '');
    await shows(page.locator('.concern h3 a'), [
      'Job job-140 has failed',
      'Long wait for the lock z-deploy',
    ]);
    await shows(page.locator('.tile', { hasText: /Locks|Jobs/ }), [
      'Locks 151 1 client waiting',
      'Jobs 150 none paused',
    ]);
    const names = page.locator('tbody th a');
    for (const [tab, first, last] of [
      ['Jobs', 'job-140', 'job-150'],
      ['Locks', 'z-deploy', 'lock-150'],
    ]) {
      await page.getByRole('link', { name: tab, exact: true }).click();
      await shows(names.first(), [first]);
      assert.equal(await names.count(), 100);
      await page.keyboard.press('/');
      await page.keyboard.type('150');
      await shows(names, [last]);
    }
    await page.reload();
    await shows(page.locator('.holder'), [/^lock-150 ?lock worker held/]);
  });

  test('counts problems in the header, whichever page is opened first', async (t) => {
    await runCommand('backup', 'exit 3');
    for (const view of ['members', 'leases', 'fleet'])
      await shows((await suite.open(t, view)).locator('header .count'), ['1 need attention']);
  });

  test('counts hosts and jobs in the header without loading the values of other keys', async (t) => {
    await runCommand('backup', 'exit 3');
    const failure = { at: Date.now(), reason: 'HTTP 500', version: '6.2' };
    await registerHosts(suite.client, [hostOf('web-1', { state: 'failed', failure })]);
    await suite.put({ 'app/large': 'x'.repeat(500_000) });
    const { page, received } = await openMetered(t, 'members');
    await shows(page.locator('header .count'), ['2 need attention']);
    assert.ok(received.bytes < 500_000, `${received.bytes} bytes`);
  });

  test('scans a large store only once a page shows jobs, locks or their keys', async (t) => {
    // This job's keys come after those that fit into the index.
    await runCommand('report', 'exit 3');
    await suite.put({ 'app/color': 'blue' });
    for (let from = 0; from < 50_000; from += 2_000)
      await Promise.all(
        Array.from({ length: 20 }, (_, txn) =>
          suite.client.txn({
            success: Array.from({ length: 100 }, (_, at) =>
              op.put(`data/${from + txn * 100 + at}`, ''),
            ),
          }),
        ),
      );
    const members = await openMetered(t, 'members');
    const { page, received } = await openMetered(t, 'keys/app/');
    await shows(page.locator('#key-count'), ['1 key']);
    // Long enough for a poll, and for a scan that it might start.
    await sleep(4_000);
    assert.ok(members.received.bytes < 100_000, `${members.received.bytes} bytes`);
    const before = received.bytes;
    await page.getByRole('link', { name: 'Jobs', exact: true }).click();
    await shows(page.locator('header .count'), ['1 need attention']);
    assert.ok(received.bytes - before > 1_000_000, 'the Jobs page starts the scan');
    await runCommand('backup', 'exit 3');
    await shows((await suite.open(t, 'keys')).locator('header .count'), ['2 need attention']);
  });

  test('names the key that clears the failure of a job that has left its crontab', async (t) => {
    await runCommand('nightly', 'exit 3');
    const page = await suite.open(t, '');
    await shows(page.locator('.concern h3 a'), ['Job nightly has failed']);
    const job = new PeriodicJob(suite.client, 'nightly', { everyMs: 3_600_000, task() {} });
    void job.run({ onError() {} });
    t.after(() => job.stop());
    await shows(page.locator('.concern'), [
      /^Crontab job nightly has failed .* Next nightly.once\/runs is the crontab's record.* delete this key/,
    ]);
    await page.getByRole('link', { name: 'nightly.once/runs' }).click();
    await keyPanel(page)
      .getByRole('button', { name: /^Delete/ })
      .click();
    await page
      .getByRole('group', { name: 'Delete this key?' })
      .getByRole('button', { name: /^Delete/ })
      .click();
    await page.getByRole('link', { name: /^Overview/ }).click();
    await shows(page.locator('.calm'), ['Nothing needs attention.']);
  });

  test('shows no check mark if a lock cannot be checked', async (t) => {
    const { id } = await suite.client.leases.grant({ ttl: 600 });
    const key = `gpu/permits/${BigInt(id).toString(16)}.semaphore-a`;
    await suite.client.put(key, '{}', { lease: id });
    const page = await suite.open(t, '');
    await page.getByText('gpu could not be checked').waitFor();
    await shows(page.locator('.calm'), [/^Not everything could be checked/]);
    const icon = await page.locator('.calm .icon').innerHTML();
    await suite.client.delete(key);
    await shows(page.locator('.calm'), ['Nothing needs attention.']);
    assert.notEqual(await page.locator('.calm .icon').innerHTML(), icon);
  });

  test('says how many locks a revocation drops, asks again if there are more, and logs it', async (t) => {
    const session = await holdLocks(
      t,
      numbers.map((n) => `lock-${n}`),
    );
    const page = await suite.open(t, `leases/${session.leaseId}`);
    await button(page, 'Revoke lock-001 · worker').click();
    const effects = page.locator('dialog li');
    await shows(effects, [/ 150 locks: lock-001, .*lock-010 and 140 more\.$/]);
    await new Mutex(session, 'billing').acquire();
    await button(page.getByRole('dialog'), 'Revoke').click();
    await shows(effects, [/ 151 locks: billing, /, /^This lease keeps changing/]);
    assert.notEqual((await inspectMutex(suite.client, 'billing')).holder, undefined);
    await new Mutex(session, 'busy').acquire();
    await confirm(page, 'Revoke', 'it hangs');
    assert.equal((await inspectMutex(suite.client, 'billing')).holder, undefined);
    await page.getByRole('link', { name: /^Overview/ }).click();
    await shows(page.locator('.deeds li'), [/^Revoked the lease for .* \(151 locks\) “it hangs”/]);
  });

  test('closes a new key without a value for the search shortcut in a narrow window', async (t) => {
    const page = await suite.open(t, 'keys');
    await page.setViewportSize({ width: 390, height: 800 });
    await button(page, 'New key').first().click();
    await button(page, 'Create').press('/');
    await page.getByRole('searchbox').waitFor();
    assert.equal(await button(page, 'Create').count(), 0);
  });

  test('shows why a job was paused', async (t) => {
    t.after(stageFailingJob(suite.client, 'mail', 'smtp').end);
    const page = await suite.open(t, 'jobs');
    await button(page, 'Pause…').click();
    await confirm(page, 'Pause', 'SMTP migration');
    await shows(page.locator('[data-label="Next run"]'), [/^paused .*“SMTP migration”$/]);
  });

  test('leads from a blocked crontab job to all waiters of its lock, and calls a killed run interrupted', async (t) => {
    const { client } = suite;
    const session = await Session.open(client, { ttl: 300 });
    t.after(() => session.close());
    const held = await new Mutex(session, 'backup').acquire();
    await new CommandRuns(client, 'backup', 60_000).start(held.token, 'db-1', {});
    const value = JSON.stringify({ since: Date.now() - 120_000 });
    const { lease } = (await inspectMutex(client, 'backup')).holder ?? assert.fail();
    const entry = (n: string) => `backup/${BigInt(lease).toString(16)}.mutex-${n}`;
    await client.txn({
      success: numbers.slice(0, 11).map((n) => op.put(entry(n), value, { lease })),
    });
    const page = await suite.open(t, '');
    await page.getByRole('link', { name: 'Show its lock' }).click();
    await button(page, 'Release…').waitFor();
    await page.keyboard.press('Escape');
    await page.getByRole('link', { name: '3 more waiting' }).click();
    await page.locator('.waiter').nth(10).waitFor();
    await deleteEach(client, 'backup/');
    await page.getByRole('link', { name: 'Jobs', exact: true }).click();
    await shows(page.locator('[data-label="Last run"] .tag'), ['interrupted']);
  });
});
