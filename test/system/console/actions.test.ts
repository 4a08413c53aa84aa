import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, type TestContext, test } from 'node:test';
import { Auth, Client, KeyHistory } from '@lockstep/client';
import { inspectJob, PeriodicJob, runJobNow } from '@lockstep/election';
import { inspectMutex } from '@lockstep/locks';
import { Operator } from '@lockstep/reboot-coordinator';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import type { Page } from 'playwright-core';
import { deleteEach } from '../../support/delete-each.ts';
import { noBrowser } from '../../support/processes/browser.ts';
import { until } from '../../support/processes/processes.ts';
import { button, ConsoleSuite, confirm, logIn, shows } from '../support/console-page.ts';
import {
  stageFailingJob,
  stageFleet,
  stageStuckLock,
  writeHost,
} from '../support/troubled-cluster.ts';

describe('the actions of the console', { skip: noBrowser }, () => {
  const suite = new ConsoleSuite();
  const keys = new FleetKeys();
  let root: Client;
  let operator: Operator;

  before(async () => {
    await suite.started;
    root = new Client({
      endpoints: suite.address,
      auth: { name: 'root', password: 'secret' },
    });
    operator = new Operator(root, { by: 'the test' });
    const auth = new Auth(root);
    for (const name of ['root', 'ada', 'guest']) await auth.addUser(name, 'secret');
    await auth.grantRole('root', 'root');
    for (const [name, right] of [
      ['ada', 'readwrite'],
      ['guest', 'read'],
    ] as const) {
      await auth.addRole(name);
      await auth.grantPermission(name, right, { prefix: '' });
      await auth.grantRole(name, name);
    }
    await auth.enable();
  });
  after(() => root?.close());
  beforeEach(async () => {
    await deleteEach(root, '');
    await stageFleet(root);
  });

  async function openAs(t: TestContext, name: string, fragment: string): Promise<Page> {
    const page = await suite.open(t, fragment);
    await logIn(page, name, 'secret');
    await button(page, 'Log out').waitFor();
    return page;
  }

  const group = (page: Page, name: string) => page.getByRole('region', { name: `Group ${name}` });
  const details = (page: Page) => page.getByRole('region', { name: 'Host', exact: true });
  const concern = (page: Page, title: string) => page.locator('.concern', { hasText: title });
  const hostStatus = async (id: string) =>
    (await operator.status()).hosts.find((host) => host.id === id);

  async function lastOrder(): Promise<string> {
    const [{ kind, host, group: name, by, reason } = assert.fail()] = await operator.history({
      limit: 1,
    });
    return `${kind} ${host ?? name} by ${by}: ${reason ?? ''}`;
  }

  test('pauses and resumes a group, only after a question that says what happens', async (t) => {
    const page = await openAs(t, 'ada', 'fleet');
    await button(group(page, 'web'), 'Pause…').click();
    await page.getByRole('dialog').getByText('No host in the group will get a slot').waitFor();
    await page.keyboard.press('Escape');
    assert.equal(await root.get(keys.groupPause('web')), undefined);
    await button(group(page, 'web'), 'Pause…').click();
    await confirm(page, 'Pause', 'the sale');
    assert.equal(await lastOrder(), 'paused web by ada in the console: the sale');
    await button(group(page, 'web'), 'Resume…').click();
    await confirm(page, 'Resume');
    assert.equal(await lastOrder(), 'resumed web by ada in the console: ');
    assert.equal(await root.get(keys.groupPause('web')), undefined);
  });

  test('pauses, resumes and reboots a host', async (t) => {
    const page = await openAs(t, 'ada', 'fleet/web-1');
    await button(details(page), 'Pause…').click();
    await confirm(page, 'Pause');
    assert.equal((await hostStatus('web-1'))?.paused?.by, 'ada in the console');
    await button(details(page), 'Resume…').click();
    await confirm(page, 'Resume');
    assert.equal((await hostStatus('web-1'))?.paused, undefined);
    await button(details(page), 'Reboot now…').click();
    await confirm(page, 'Reboot now', 'a new kernel');
    assert.equal(await lastOrder(), 'ordered web-1 by ada in the console: a new kernel');
    assert.equal((await hostStatus('web-1'))?.position, 1);
  });

  test('requests no reboot of a host that became unhealthy after the dialog opened', async (t) => {
    const page = await openAs(t, 'ada', 'fleet/web-1');
    await button(details(page), 'Reboot now…').click();
    await root.modify(keys.host('web-1'), (kv) =>
      JSON.stringify({ ...JSON.parse(`${kv?.value}`), unfit: 'disk full' }),
    );
    await button(page.getByRole('dialog'), 'Reboot now').click();
    await shows(page.locator('#dialog-fault'), [/^Nothing was done .* Review the updated details/]);
    await shows(page.locator('dialog .notice'), [/disk full/]);
    assert.equal(await root.get(keys.now('web-1')), undefined);
  });

  test('ends only the pause that its question has named', async (t) => {
    await operator.pause({ group: 'web' }, 'mine');
    const page = await openAs(t, 'ada', 'fleet');
    await button(group(page, 'web'), 'Resume…').click();
    await operator.pause({ group: 'web' }, 'do not resume');
    await button(page.getByRole('dialog'), 'Resume').click();
    await page.getByRole('dialog').getByText('do not resume').waitFor();
    assert.notEqual(await root.get(keys.groupPause('web')), undefined);
    await confirm(page, 'Resume');
    assert.equal(await root.get(keys.groupPause('web')), undefined);
  });

  test('releases no later slot, and removes no host that is back', async (t) => {
    await root.delete(keys.alive('db-1'));
    const page = await openAs(t, 'ada', 'fleet/db-1');
    for (const label of ['Remove', 'Release slot']) {
      await button(details(page), `${label}…`).click();
      const grant = { id: label, at: Date.now(), startBy: Date.now() + 60_000 };
      await writeHost(root, 'db-1', [[0, 'rebooting']], { grant });
      await page.locator('#reason').fill('it is stuck');
      await button(page.getByRole('dialog'), label).click();
      await shows(page.locator('#dialog-fault'), [
        /^Nothing was done .* Cancel and check the current state/,
      ]);
      assert.equal((await hostStatus('db-1'))?.grant?.id, label);
      await page.keyboard.press('Escape');
    }
  });

  test('lists each host that gets no reboot although it has not failed, and a paused fleet', async (t) => {
    await root.delete({ prefix: keys.hosts });
    const unknownNeed = { since: Date.now(), why: 'exit 7' };
    const request = {
      at: Date.now(),
      reason: 'update',
      isAsking: true,
      gaveBack: 'the drain failed',
    };
    await writeHost(root, 'web-1', [[1, 'done']], { unknownNeed, name: 'first' });
    await writeHost(root, 'web-2', [], { request });
    await writeHost(root, 'db-1', [[1, 'done']], { unfit: 'disk full' });
    for (const id of ['db-2', 'db-3', 'db-4', 'db-5']) {
      await writeHost(root, id, [[1, 'done']]);
      await root.delete(keys.alive(id));
    }
    await operator.pause('fleet', 'restored');
    const page = await openAs(t, 'ada', '');
    await shows(page.locator('.concern h3 a'), [
      'The fleet is paused',
      '4 hosts are not connected',
      'Host db-1 is down',
      'Host first cannot tell whether it needs a reboot',
      'Host web-2 returned its slot',
    ]);
    await button(concern(page, 'fleet is paused'), 'Resume…').click();
    await confirm(page, 'Resume');
    assert.equal(await root.get(keys.fleetPause), undefined);
    await page.evaluate("location.hash = '#fleet/first'");
    await details(page).getByText('exit 7').first().waitFor();
    await shows(group(page, 'db').locator('.rollout'), ['0 of 5 up to date · 5 down or unknown']);
    await page.locator('[data-host=db-1]').getByText('check failing').waitFor();
  });

  test('records no release of a lock whose holder had left, and hides a secret that is duplicated', async (t) => {
    const lock = await stageStuckLock(root, 'deploy');
    t.after(lock.end);
    await root.put('secrets/a', 'swordfish');
    const page = await openAs(t, 'ada', '');
    await button(concern(page, 'lock deploy'), 'Release…').click();
    await root.delete((await inspectMutex(root, 'deploy')).holder?.key ?? '');
    await confirm(page, 'Release');
    await page.getByText('Nothing was changed.').first().waitFor();
    assert.equal(await root.get('.lockstep-console/last-action'), undefined);
    await page.evaluate("location.hash = '#keys/secrets/a'");
    await button(page, 'Duplicate').click();
    await page.getByRole('dialog').getByRole('textbox').fill('plain');
    await shows(page.locator('.plan li'), [/^add plain .*•/]);
  });

  test('removes a failed host whose agent is gone, with a reason', async (t) => {
    await root.delete(keys.alive('db-1'));
    const page = await openAs(t, 'ada', '');
    await concern(page, 'Host db-1 has failed').getByRole('link', { name: 'Show db-1' }).click();
    await button(details(page), 'Remove…').click();
    await button(page.getByRole('dialog'), 'Remove').click();
    await page.locator('#reason:invalid:focus').waitFor();
    await confirm(page, 'Remove', 'its board is broken');
    assert.equal(
      await lastOrder(),
      'decommissioned db-1 by ada in the console: its board is broken',
    );
    await page.evaluate("location.hash = ''");
    await page.getByText('Nothing needs attention.').waitFor();
  });

  test('shows a halted group and its blocked version as one card, and resumes both', async (t) => {
    await root.delete(keys.host('db-1'));
    for (const host of ['db-7', 'db-8', 'db-9']) {
      const failure = {
        host,
        group: 'db',
        at: Date.now(),
        reason: 'no disk',
        version: '6.1.0-32-amd64',
      };
      await root.put(keys.failure('db', host), JSON.stringify(failure));
    }
    await root.put(keys.halt('db'), '{}');
    const page = await openAs(t, 'ada', '');
    for (const [title, action] of [
      ['Group db is halted', 'Resume'],
      ['Version 6.1.0-32-amd64 is blocked', 'Unblock'],
    ] as const) {
      await shows(page.locator('.concern h3 a'), [title]);
      assert.equal(await page.getByText('lockstep reboot').count(), 0);
      await button(concern(page, title), `${action}…`).click();
      await confirm(page, action);
    }
    await page.getByText('Nothing needs attention.').waitFor();
  });

  test('shows the progress and the timeline of a rollout, and links to the host that blocks another', async (t) => {
    const page = await openAs(t, 'ada', 'fleet/db-2');
    await shows(group(page, 'web').locator('.rollout'), [
      '5 of 9 up to date · 2 in progress · 2 waiting',
    ]);
    await shows(page.locator('.timeline li'), [
      'db-1 db failed 38 min ago',
      /^web-7 web rebooting/,
      /^web-6 web verifying/,
      ...[5, 4, 3, 2].map((number) => new RegExp(`^web-${number} web took`)),
      'web-1 web took 8 min',
    ]);
    await shows(page.locator('[data-host=web-1] .doing, [data-host=web-8] .doing'), [
      'done 22 min ago',
      'waiting for 55 min',
    ]);
    assert.equal(
      await page.locator('.timeline :is(.times, .key)').count(),
      2,
      'one axis and legend',
    );
    await details(page).getByRole('link', { name: 'db-1' }).click();
    await shows(details(page), [/^db-1 .*failed 38 min ago See what failed.* Reboot reason /]);
    await shows(page.locator('.concern .output'), [/^the check "postgres" stayed red/]);
  });

  test('pauses and resumes a job', async (t) => {
    t.after(stageFailingJob(root, 'mail', 'smtp').end);
    const page = await openAs(t, 'ada', 'jobs');
    await button(page, 'Pause…').click();
    await confirm(page, 'Pause');
    assert.equal((await inspectJob(root, 'mail')).pause?.by, 'ada in the console');
    await page.getByText('by ada in the console').waitFor();
    await button(page, 'Resume…').click();
    await confirm(page, 'Resume');
    assert.equal((await inspectJob(root, 'mail')).pause, undefined);
  });

  test('lists a job that no process runs, before it is late, and shows and removes its history', async (t) => {
    const job = new PeriodicJob(root, 'yearly', { everyMs: 86_400_000, task: () => {} });
    const running = job.run();
    await until(
      'the job has run',
      async () => (await inspectJob(root, 'yearly')).lastRun?.endedAt !== undefined,
    );
    job.stop();
    await running;
    const page = await openAs(t, 'ada', '');
    await concern(page, 'Job yearly has no process').getByRole('link').first().click();
    await page.getByLabel('History of yearly').getByText('succeeded').waitFor();
    const row = page.getByRole('row').filter({ hasText: 'every 24 h' });
    await button(row, 'Remove…').click();
    await button(page.getByRole('dialog'), 'Remove').click();
    await page.getByText('There is no job named yearly.').waitFor();
  });

  test('asks again if somebody else has started a run of the job since the question', async (t) => {
    t.after(stageFailingJob(root, 'twice', 'smtp').end);
    const page = await openAs(t, 'ada', 'jobs');
    await button(page.locator('tbody', { hasText: 'twice' }), 'Run now…').click();
    const { number } = await runJobNow(root, 'twice');
    await button(page.getByRole('dialog'), 'Run now').click();
    await page.getByRole('dialog').getByText(`(run ${number}) was also started manually`).waitFor();
    assert.equal((await inspectJob(root, 'twice')).lastRun?.number, number);
  });

  test('disables the actions of a user who may only read', async (t) => {
    t.after((await stageStuckLock(root, 'deploy')).end);
    t.after(stageFailingJob(root, 'mail', 'smtp').end);
    const page = await openAs(t, 'guest', '');
    await shows(page.locator('.concern button:disabled'), ['Run now…', 'Pause…', 'Release…']);
    assert.equal(await page.locator('.concern button:enabled, .log .undo').count(), 0);
  });

  test("handles a night's incident on the first page, and records who did what", async (t) => {
    for (const host of ['smtp.internal', 'smpt.internal']) await root.put('config/smtp', host);
    const lock = await stageStuckLock(root, 'deploy');
    t.after(lock.end);
    t.after(stageFailingJob(root, 'mail', 'config/smtp').end);
    const page = await openAs(t, 'ada', '');
    await shows(page.locator('.concern h3 a'), [
      /^Host db-1 has failed/,
      'Job mail has failed',
      'Long wait for the lock deploy',
    ]);
    await shows(page.locator('header .count'), ['3 need attention']);

    await concern(page, 'Host db-1 has failed').getByRole('link', { name: 'Show db-1' }).click();
    await button(details(page), 'Release slot…').click();
    await confirm(page, 'Release slot', 'postgres is up again');
    assert.equal(await lastOrder(), 'released db-1 by ada in the console: postgres is up again');
    await page.goBack();

    await button(concern(page, 'lock deploy'), 'Release…').click();
    await confirm(page, 'Release');
    await lock.next;
    assert.equal((await inspectMutex(root, 'deploy')).holder?.identity, 'worker-2');

    await concern(page, 'Job mail').getByText('ENOTFOUND smpt.internal').waitFor();
    await page.getByRole('link', { name: 'Keys', exact: true }).click();
    await button(page, 'Undo this change to config/smtp').first().click();
    await confirm(page, 'Undo');
    await page.getByRole('link', { name: /^Overview/ }).click();
    const [undone] = (await new KeyHistory(root).changes('config/smtp')).events;
    assert.deepEqual([undone?.kv.value, undone?.kv.author], ['smtp.internal', 'ada']);

    await button(concern(page, 'Job mail'), 'Run now…').click();
    await confirm(page, 'Run now');
    await page.getByText('Nothing needs attention.').waitFor();
    assert.equal((await inspectJob(root, 'mail')).lastRun?.state, 'succeeded');
    await shows(page.locator('.deeds li:nth-child(-n+4)'), [
      /^Started a run of the job mail just now by ada/,
      /^Released the lock deploy held by worker-1 just now by ada/,
      /^Asked worker-1 to release the lock deploy just now by ada/,
      /^Released the slot held by db-1 “postgres is up again” just now by ada/,
    ]);
  });
});
