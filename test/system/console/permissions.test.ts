import assert from 'node:assert/strict';
import { after, before, describe, type TestContext, test } from 'node:test';
import { Auth, Client, Members, Session } from '@lockstep/client';
import { inspectMutex, Mutex } from '@lockstep/locks';
import type { Page } from 'playwright-core';
import { noBrowser } from '../../support/processes/browser.ts';
import { until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { button, ConsoleSuite, logIn, shows } from '../support/console-page.ts';
import { stageFailingJob, stageStuckLock } from '../support/troubled-cluster.ts';

const rootUser = { name: 'root', password: 'secret' };
const complaints = [/ERR_CONNECTION_(REFUSED|RESET)|WebSocket connection to/];

async function enableAuth(endpoints: readonly string[]): Promise<Client> {
  const root = new Client({ endpoints, auth: rootUser, onLoginIgnored: () => {} });
  const auth = new Auth(root);
  await auth.addUser('root', 'secret');
  await auth.grantRole('root', 'root');
  await auth.enable();
  return root;
}

describe('what the console claims without access', { skip: noBrowser }, () => {
  const suite = new ConsoleSuite();
  let root: Client;

  before(async () => {
    await suite.started;
    root = await enableAuth([suite.address]);
  });
  after(() => root?.close());

  async function openAs(t: TestContext, name: string, fragment: string): Promise<Page> {
    const page = await suite.open(t, fragment);
    await logIn(page, name, 'secret');
    await button(page, 'Log out').waitFor();
    return page;
  }

  test('calls no unreadable lock free or job missing, and follows permission changes', async (t) => {
    const auth = new Auth(root);
    await auth.addRole('team');
    await auth.grantPermission('team', 'read', { prefix: 'team/' });
    await auth.addUser('ada', 'secret');
    await auth.grantRole('ada', 'team');
    t.after((await stageStuckLock(root, 'payroll/lock')).end);
    t.after(stageFailingJob(root, 'payroll/job', 'smtp').end);
    const page = await openAs(t, 'ada', '');
    for (const [fragment, notice] of [
      ['locks/payroll/lock', 'You are not allowed to read the lock payroll/lock.'],
      ['jobs/payroll/job', 'You are not allowed to read the job payroll/job.'],
      ['locks/team/lock', 'No client is holding or waiting for team/lock.'],
      ['jobs/team/job', 'There is no job named team/job.'],
    ]) {
      await page.evaluate(`location.hash = '${fragment}'`);
      await shows(page.locator('main .notice'), [notice]);
    }
    await page.getByRole('link', { name: /^Overview/ }).click();
    await shows(page.locator('.calm'), [/^Not everything could be checked/]);
    await auth.grantPermission('team', 'read', { prefix: 'payroll/' });
    await shows(page.locator('.concern h3 a'), [
      'Job payroll/job has failed',
      'Long wait for the lock payroll/lock',
    ]);
    await page.getByRole('link', { name: 'Jobs', exact: true }).click();
    await auth.revokeRole('ada', 'team');
    await shows(page.locator('main'), [
      /^Jobs You are not allowed to read any locks or jobs[^.]*\.$/,
    ]);
    await page.evaluate("location.hash = 'leases'");
    await shows(page.locator('main'), [/^Leases none visible to you Only the leases [^.]*\.$/]);
  });

  test('says nothing about an unreadable folder, and lists only readable leases', async (t) => {
    const auth = new Auth(root);
    await auth.addRole('viewers');
    await auth.grantPermission('viewers', 'read', { prefix: 'app/' });
    await auth.grantPermission('viewers', 'read', { prefix: 'shared/open/' });
    await auth.addUser('viewer', 'secret');
    await auth.grantRole('viewer', 'viewers');
    for (const key of ['secret/payroll', 'shared/payroll']) await root.put(key, '1');
    const page = await openAs(t, 'viewer', '');
    const [denied, limited] = [
      /^You do not have permission to read this folder/,
      /that you can read/,
    ];
    for (const [fragment, ...texts] of [
      ['keys/secret/', denied, denied],
      ['keys/secret/?search=payroll', denied, denied],
      ['events/secret/', denied],
      ['keys/shared/', limited, limited],
      ['keys/shared/?search=payroll', limited, limited],
      ['keys?search=payroll', limited, limited],
      ['keys/app/', /^This folder is empty/, /^No changes yet/],
      ['keys/app/?search=payroll', /^No key or value in this folder/, /^No changes yet/],
    ]) {
      await page.evaluate(`location.hash = '${fragment}'`);
      await shows(page.locator('main .empty, main .fault'), texts);
    }

    const ids = [];
    for (const keys of [[], ['secret/a'], ['app/a', 'secret/b'], ['app/b']]) {
      const { id } = await root.leases.grant({ ttl: 600 });
      t.after(() => root.leases.revoke(id));
      ids.push(id);
      for (const key of keys) await root.put(key, '1', { lease: id });
    }
    await page.evaluate(`location.hash = 'leases/${ids[1]}'`);
    await shows(page.locator('.lease :is(th, .end)'), ['app/b', 'read-only']);
    await shows(page.locator('main :is(h2, .notice)'), [
      'Leases 1 in use',
      /not among those that you can view/,
    ]);
  });

  test('completes a forced release after a logout', async (t) => {
    const session = await Session.open(root, { ttl: 300 });
    t.after(() => session.close());
    const held = await new Mutex(session, 'deaf').acquire();
    const page = await openAs(t, 'root', 'locks');
    await button(page.locator('tbody', { hasText: 'deaf' }), 'Release…').click();
    await button(page.getByRole('dialog'), 'Release').click();
    await page.getByText('The holder has been notified').waitFor();
    await button(page, 'Close').click();
    await page.getByText('asked to stop').waitFor();
    await button(page, 'Log out').click();
    await page.getByRole('heading', { name: 'Log in' }).waitFor();
    await held.release();
    assert.equal((await inspectMutex(root, 'deaf')).holder, undefined);
    await until('the page has logged the release', async () =>
      /"released the lock deaf/.test(
        (await root.get('.lockstep-console/last-action'))?.value ?? '',
      ),
    );
  });

  test('keeps the login form without quorum and without its member, and explains a failed action', async (t) => {
    const cluster = await startCluster(t, 3);
    const client = await enableAuth(cluster.endpoints);
    t.after(() => client.close({ drainMs: 0 }));
    await until('all members have their address', async () =>
      (await new Members(client).list()).every(({ clientAddress }) => clientAddress !== ''),
    );
    await client.put('mail.last-run', JSON.stringify({ number: 1, startedAt: 0 }));
    const options = { complaints, addresses: cluster.endpoints };
    const operator = await suite.open(t, 'jobs', options);
    await logIn(operator, 'root', 'secret');
    await button(operator, 'Pause…').click();
    const page = await suite.open(t, '', options);
    const form = page.getByRole('heading', { name: 'Log in' });
    await form.waitFor();
    await Promise.all([cluster.member(1).kill(), cluster.member(2).kill()]);
    await operator.getByText('This member has no leader.').waitFor();
    await button(operator.getByRole('dialog'), 'Pause').click();
    await shows(operator.locator('#dialog-fault'), [/^The cluster did not respond .* lost quorum/]);
    await page.reload();
    await form.waitFor();
    await cluster.member(0).kill();
    await page.getByText(/Disconnected since/).waitFor();
    // Outlast a poll and its call timeout.
    await assert.rejects(form.waitFor({ state: 'detached', timeout: 13_000 }), /Timeout/);
    await operator.keyboard.press('Escape');
    await operator.evaluate("window.logo = document.querySelector('h1 img')");
    await button(operator, 'Log out').click();
    await button(operator, 'Log out').waitFor({ state: 'detached' });
    assert.equal(
      await operator.evaluate('logo.isConnected'),
      true,
      'the logo cannot be loaded again',
    );
  });
});
