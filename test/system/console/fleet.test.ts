import assert from 'node:assert/strict';
import { beforeEach, describe, test } from 'node:test';
import { type Client, op } from '@lockstep/client';
import type { HostRecord } from '@lockstep/reboot-coordinator';
import type { Page } from 'playwright-core';
import { connectedAgent } from '../../support/connected-agent.ts';
import { noBrowser } from '../../support/processes/browser.ts';
import { details, group, hostOf, keys, registerHosts } from '../support/console-fleet.ts';
import { ConsoleSuite, shows } from '../support/console-page.ts';

describe('the fleet in the console', { skip: noBrowser }, () => {
  const suite = new ConsoleSuite();
  let client: Client;

  beforeEach(async () => {
    client = suite.client;
    await client.delete({ prefix: keys.root });
  });

  const cell = (page: Page, name: string) => page.getByRole('button', { name: new RegExp(name) });

  const writeHost = (host: HostRecord) => client.put(keys.host(host.id), JSON.stringify(host));
  const wish = { at: Date.now(), reason: 'linux-image-6.2', isAsking: true };

  const register = (...hosts: HostRecord[]) => registerHosts(client, hosts);

  test('shows the first step if there is no fleet, and a host once it registers', async (t) => {
    const page = await suite.open(t, 'fleet');
    await page.getByText('lockstep reboot init').waitFor();
    await register(hostOf('web-1'));
    await cell(page, 'web-1 idle').waitFor();
    assert.equal(await page.getByText('lockstep reboot init').count(), 0);
  });

  test("updates a cell when the host's record changes, and shows why the host waits", async (t) => {
    const request = { ...wish, target: '6.2' };
    await register(hostOf('web-1'), hostOf('web-2', { state: 'waiting', request }));
    const page = await suite.open(t, 'fleet');
    await cell(page, 'web-1 idle').waitFor();
    await cell(page, 'web-2 waiting').click();
    await details(page).getByText('it is next').waitFor();
    const grant = { id: 'grant-7', at: Date.now(), startBy: Date.now() + 300_000 };
    await writeHost(hostOf('web-1', { state: 'granted', request, grant }));
    await group(page, 'web').getByText('1 of 1 slot in use').waitFor();
    await details(page).getByText('group "web" has 1 of 1 slots in use', { exact: true }).waitFor();
    await shows(details(page).locator('.why-not a'), ['web-1']);
    for (const state of ['draining', 'rebooting', 'verifying', 'overdue', 'failed'] as const) {
      await writeHost(hostOf('web-1', { state, request, grant }));
      await cell(page, `web-1 ${state}`).waitFor();
    }
    await cell(page, 'web-1').click();
    await details(page).getByText('grant-7').waitFor();
    await writeHost(hostOf('web-1', { state: 'done', version: '6.2' }));
    await cell(page, 'web-1 done 0 s ago 6.2').waitFor();
    await details(page).getByText('grant-7').waitFor({ state: 'detached' });
    await client.delete(keys.host('web-1'));
    await cell(page, 'web-1').waitFor({ state: 'detached' });
    await details(page).getByText('This host is no longer registered.').waitFor();
  });

  test('shows why a group is blocked and what is wrong with a host', async (t) => {
    const loop = { cause: '6.2', boots: 3 };
    await register(hostOf('web-1'), hostOf('web-2', { state: 'waiting', request: wish, loop }));
    const page = await suite.open(t, 'fleet');
    await cell(page, 'web-2 waiting .*quarantined').waitFor();
    const order = JSON.stringify({ by: 'ann', reason: 'holiday', at: Date.now() });
    await client.put(keys.groupPause('web'), order);
    await group(page, 'web').getByText('paused by ann: holiday').waitFor();
    await client.put(keys.halt('web'), '{}');
    await group(page, 'web').getByRole('link', { name: 'Halted', exact: true }).waitFor();
    const soon = new Date(Date.now() + 48 * 3_600_000).toISOString().slice(0, 10);
    const windows = [`${soon} 02:00 .. ${soon} 04:00`];
    const day = new Date(`${soon}T02:00Z`).getDate();
    await client.put(keys.group('web'), JSON.stringify({ limit: { count: 1 }, windows }));
    await group(page, 'web')
      // A time in another year has the year instead of the weekday.
      .getByText(new RegExp(`^window closed until (\\w{3},? )?${day} \\w{3}`))
      .waitFor();
    await client.put(keys.hostPause('web-1'), order);
    await cell(page, 'web-1 idle .*paused').waitFor();
    await client.delete(keys.alive('web-1'));
    await cell(page, 'web-1 down .*agent not connected .*paused').waitFor();
    await client.put(keys.host('odd'), 'no JSON');
    await page.getByText(/reboot\/hosts\/odd cannot be read/).waitFor();
  });

  test("warns of the fleet's limit only if hosts that are down use it up", async (t) => {
    const grant = { id: 'grant-7', at: Date.now(), startBy: Date.now() + 300_000 };
    await register(hostOf('web-1', { state: 'rebooting', request: wish, grant }), hostOf('web-2'));
    await client.put(keys.fleet, '{"limit":{"count":1}}');
    const page = await suite.open(t, 'fleet');
    await cell(page, 'web-1 rebooting').waitFor();
    const warning = page.getByText('All reboots are on hold');
    assert.equal(await warning.count(), 0);
    await writeHost(hostOf('web-1', { state: 'failed', request: wish, grant }));
    await warning.waitFor();
  });

  test('puts a failed host and its group first, with a link to the host', async (t) => {
    await client.put(keys.group('api'), '{"limit":{"count":1}}');
    await register(hostOf('api-1', { group: 'api' }), hostOf('web-1'));
    const page = await suite.open(t, 'fleet');
    const failures = page.getByRole('list', { name: 'Failures' });
    await shows(page.locator('.group h3'), ['api', 'web']);
    assert.equal(await failures.count(), 0);
    const grant = { id: 'grant-7', at: Date.now(), startBy: Date.now() + 300_000 };
    const failure = { at: Date.now(), reason: 'HTTP 500', version: '6.2' };
    await writeHost(hostOf('web-1', { state: 'failed', request: wish, grant, failure }));
    await shows(page.locator('.fleet h3'), [/^Host web-1 has failed on 6.2/, 'web', 'api']);
    await shows(page.locator('.legend button'), ['failed 1', 'idle 1']);
    await failures.getByRole('link', { name: 'Show web-1' }).click();
    await details(page).getByRole('heading', { name: 'web-1' }).waitFor();
  });

  test('does not count a host on a blocked version as up to date', async (t) => {
    await register(hostOf('web-1', { state: 'done', version: '6.2' }), hostOf('web-2'));
    const at = Date.now();
    const failures = [{ at, reason: 'HTTP 500', version: '6.2', host: 'db-1', group: 'db' }];
    const block = { by: 'coordinator', at, reason: '1', stop: { at, reason: '1', failures } };
    await client.put(keys.versionPause('6.2'), JSON.stringify(block));
    const page = await suite.open(t, 'fleet/web-1');
    await shows(page.locator('.rollout'), ['1 of 2 up to date · 1 at risk']);
    await shows(page.locator('.legend button'), ['at risk 1', 'idle 1']);
    await shows(page.locator('.cell'), ['web-1 at risk 6.2 blocked version', /^web-2 .* 6.1$/]);
    await details(page).getByText('This host runs version 6.2, which is blocked.').waitFor();
    await client.delete(keys.versionPause('6.2'));
    await shows(page.locator('.cell'), [/^web-1 .* 6.2$/, /^web-2 .* 6.1$/]);
  });

  async function stageBadUpdate(reason: string): Promise<void> {
    const at = Date.now();
    const request = { ...wish, target: '6.2' };
    const failure = { at, reason, version: '6.2' };
    const grant = { id: 'grant-7', at, startBy: at + 300_000 };
    await client.put(keys.group('db'), '{"limit":{"count":1}}');
    await register(
      hostOf('web-1', { state: 'failed', version: '6.2', request, grant, failure, unfit: reason }),
      hostOf('web-2', { state: 'waiting', request }),
      hostOf('db-1', { group: 'db', state: 'waiting', request }),
      hostOf('db-2', { group: 'db', state: 'done', version: '6.2' }),
    );
    const stop = { at, reason: '1', failures: [{ ...failure, host: 'web-1', group: 'web' }] };
    await client.put(
      keys.versionPause('6.2'),
      JSON.stringify({ by: 'coordinator', at, reason: '1', stop }),
    );
    await client.put(keys.halt('web'), JSON.stringify(stop));
    const history = [
      ['db-1', 'granted', '6.1'],
      ['db-1', 'done', '6.1'],
      ['db-2', 'granted', '6.2'],
      ['web-1', 'granted', '6.2'],
      ['db-2', 'done', '6.2'],
      ['web-1', 'failed', '6.2', reason],
    ];
    await client.delete({ prefix: keys.history });
    for (const [step, [host, kind, version, why]] of history.entries()) {
      const entry = {
        kind,
        at: at - 60_000 + step * 10_000,
        by: 'agent',
        host,
        version,
        reason: why,
      };
      const value = JSON.stringify({ ...entry, group: host.split('-')[0] });
      await client.put(`${keys.history}00${entry.at}-${host}`, value);
    }
  }

  const timesShown = async (page: Page, text: string) =>
    (await page.locator('main').innerText()).split(text).length - 1;

  test('states a bad update once, names the hosts at risk, and links to the card', async (t) => {
    t.after(() => client.delete({ prefix: keys.history }));
    await stageBadUpdate('the app returned {"error":"boom"}');
    const page = await suite.open(t, 'fleet/web-1');
    const card = page.getByRole('list', { name: 'Failures' }).getByRole('listitem');
    await shows(card, [/At risk db-2 already runs 6.2.* Next Repair web-1 and publish a fixed/]);
    await shows(page.locator('.timeline li'), [
      /^web-1 web 6.2 failed/,
      'db-2 db 6.2 at risk took 20 s',
      'db-1 db 6.1 took 10 s',
    ]);
    await details(page).getByRole('region', { name: 'History' }).waitFor();
    assert.equal(await timesShown(page, 'boom'), 1);
    await shows(group(page, 'db').locator('.cell'), [/^db-1 .* 6.2 is blocked$/, /^db-2 at risk/]);

    await cell(page, 'web-2').click();
    await shows(details(page).locator('.why-not li'), [
      '6.2 is blocked by web-1',
      'Halted by web-1',
      'web-1 has failed on 6.2',
    ]);
    assert.equal(await timesShown(page, 'boom'), 1);
    await group(page, 'web').getByRole('link', { name: 'Halted by web-1' }).press('Enter');
    await card.and(page.locator(':focus')).waitFor();

    await page.getByRole('link', { name: /^Overview/ }).click();
    await page.getByRole('link', { name: 'Hosts 4 1 failed, 1 at risk, 2 to reboot' }).waitFor();
    await page.getByRole('link', { name: 'db-2', exact: true }).click();
    await details(page).getByText('This host runs version 6.2, which is blocked.').waitFor();
  });

  test('collapses the long output of a check', async (t) => {
    t.after(() => client.delete({ prefix: keys.history }));
    await stageBadUpdate(`it begins ${'and goes on '.repeat(30)}until it ends`);
    const page = await suite.open(t, 'fleet');
    const counts = async () => [
      await timesShown(page, 'it begins'),
      await timesShown(page, 'it ends'),
    ];
    await page.locator('.concern summary').waitFor();
    assert.deepEqual(await counts(), [1, 0]);
    await page.locator('.concern summary').press('Enter');
    assert.deepEqual(await counts(), [1, 1]);
  });

  test('keeps the timeline collapsed after a filter that matches no reboot', async (t) => {
    t.after(() => client.delete({ prefix: keys.history }));
    await stageBadUpdate('boom');
    await register(hostOf('db-9'));
    const page = await suite.open(t, 'fleet');
    const timeline = page.locator('.timeline');
    await timeline.locator('summary').click();
    await page.locator('.legend button.idle').click();
    await timeline.waitFor({ state: 'hidden' });
    await page.locator('.legend button.idle').click();
    await timeline.waitFor();
    assert.equal(await timeline.getAttribute('open'), null);
  });

  test('keeps the focus and the running reboots in view when many hosts turn out to be at risk', async (t) => {
    const at = Date.now();
    const request = { ...wish, target: '6.3' };
    const grant = { id: 'grant-7', at, startBy: at + 300_000 };
    await register(
      hostOf('web-1', { state: 'rebooting', request, grant }),
      hostOf('web-2', { state: 'waiting', request }),
      ...Array.from({ length: 25 }, (_, index) =>
        hostOf(`web-${index + 3}`, { version: index < 3 ? '6.1' : '6.2' }),
      ),
    );
    const page = await suite.open(t, 'fleet');
    await page.locator('[data-host=web-27]').focus();
    const failures = [{ at, reason: 'no', version: '6.2', host: 'db-1', group: 'db' }];
    const block = { by: 'coordinator', at, reason: '1', stop: { at, reason: '1', failures } };
    await client.put(keys.versionPause('6.2'), JSON.stringify(block));
    await page.locator('[data-host=web-27].at-risk:focus').waitFor();
    await page.keyboard.press('Escape');
    await shows(page.locator('.next li'), [
      /^web-1 rebooting/,
      ...Array.from({ length: 5 }, () => /at risk on 6.2$/),
      /^web-2 waiting/,
    ]);
    await page.getByRole('link', { name: /^Overview/ }).click();
    await page
      .getByText('At risk: web-6, web-7, web-8 and 19 more still run the blocked')
      .waitFor();
  });

  test('keeps the focus when its group moves, and leaves a closed panel closed', async (t) => {
    const [api, db] = ['api', 'db'].map((name) => hostOf(`${name}-1`, { group: name }));
    await register(api, db, hostOf('web-1', { version: '6.2' }), hostOf('web-2'));
    const page = await suite.open(t, 'fleet');
    await cell(page, 'web-1').click();
    await page.keyboard.press('Escape');
    await page.getByText('Select a host to see').waitFor();
    const at = Date.now();
    const failures = [{ at, reason: 'no', version: '6.2', host: 'db-1', group: 'db' }];
    const block = { by: 'coordinator', at, reason: '1', stop: { at, reason: '1', failures } };
    await client.put(keys.versionPause('6.2'), JSON.stringify(block));
    await shows(page.locator('.group h3'), ['web', 'api', 'db']);
    assert.equal(new URL(page.url()).hash, '#fleet');
    await page.keyboard.press('ArrowRight');
    await details(page).getByRole('heading', { name: 'web-2' }).waitFor();
  });

  test('works with the keyboard alone', async (t) => {
    await register(...Array.from({ length: 30 }, (_, at) => hostOf(`web-${at + 1}`)));
    await writeHost(hostOf('db-1', { group: 'db' }));
    const page = await suite.open(t, 'fleet');
    await cell(page, 'web-30').waitFor();
    const focused = () =>
      page.evaluate(() => (document.activeElement as HTMLElement).dataset.host ?? '');
    const tabbed = page.locator('[data-host][tabindex="0"]');
    assert.equal(await tabbed.count(), 1);
    await tabbed.focus();
    assert.equal(await focused(), 'db-1');
    await details(page).getByRole('heading', { name: 'db-1' }).waitFor();
    await page.keyboard.press('PageDown');
    assert.equal(await focused(), 'web-1');
    await page.keyboard.press('ArrowRight');
    await details(page).getByRole('heading', { name: 'web-2' }).waitFor();
    const left = () =>
      page.evaluate(() => document.activeElement?.getBoundingClientRect().left ?? 0);
    const before = await left();
    await page.keyboard.press('ArrowDown');
    assert.notEqual(await focused(), 'web-3', 'the arrow key moves down, not right');
    assert.equal(await left(), before);
    await page.keyboard.press('ArrowUp');
    assert.equal(await focused(), 'web-2');
    await page.keyboard.press('End');
    assert.equal(await focused(), 'web-30');
    await page.keyboard.press('Escape');
    await page.getByText('Select a host to see').waitFor();
    assert.equal(await focused(), 'web-30', 'the position in the grid is kept');
  });

  test('counts a host that is not connected apart from the slots, and has an address for a host', async (t) => {
    const grant = { id: 'grant-7', at: Date.now(), startBy: Date.now() + 300_000 };
    await register(hostOf('web-1', { state: 'verifying', request: wish, grant }), hostOf('web-2'));
    await client.delete(keys.alive('web-2'));
    const page = await suite.open(t, 'fleet/web-2');
    await group(page, 'web')
      .getByText('1 of 1 slot in use, 1 host not connected', { exact: true })
      .waitFor();
    await details(page).getByRole('heading', { name: 'web-2' }).waitFor();
    await cell(page, 'web-1').click();
    assert.equal(new URL(page.url()).hash, '#fleet/web-1');
  });

  test('filters hosts by state', async (t) => {
    await register(hostOf('web-1'), hostOf('web-2', { state: 'waiting', request: wish }));
    const page = await suite.open(t, 'fleet');
    const only = page.getByRole('group', { name: 'Show only' });
    await only.getByRole('button', { name: /^waiting 1$/ }).click();
    await cell(page, 'web-1').waitFor({ state: 'detached' });
    assert.equal(await page.locator('[data-host]').count(), 1);
    await writeHost(hostOf('web-1', { state: 'waiting', request: wish }));
    await cell(page, 'web-1 waiting').waitFor();
    await only.getByRole('button', { name: /^waiting 2$/ }).click();
    // The page updates at its next frame.
    await only.getByRole('button', { pressed: true }).waitFor({ state: 'detached' });
  });

  test('shows data from hosts as plain text, and fits 360 pixels', async (t) => {
    const markup = 'z<img src=x onerror="document.title=1">';
    const request = { ...wish, reason: markup };
    const others = Array.from({ length: 11 }, (_, at) => hostOf(`web-${at + 1}`));
    const odd = hostOf('x'.repeat(80), { name: markup, state: 'waiting', request });
    await register(...others, odd);
    const page = await suite.open(t, 'fleet');
    await page.setViewportSize({ width: 360, height: 640 });
    await page.locator('[data-host]').last().click();
    await details(page).getByText(markup).first().waitFor();
    // The details are below the grid at this width and must not cover the selected cell.
    await page.waitForFunction(() => {
      const chosen = document.querySelector('[data-host][aria-current="true"]');
      const { left = 0, bottom = 0 } = chosen?.getBoundingClientRect() ?? {};
      return chosen?.contains(document.elementFromPoint(left + 20, bottom - 8)) === true;
    });
    assert.equal(await page.locator('img').count(), 1, 'only the image of the page itself');
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 360);
  });

  test('shows a fleet of 5,000 hosts', async (t) => {
    const ids = Array.from({ length: 5_000 }, (_, at) => `h${at}`);
    const state = 'waiting';
    for (let at = 0; at < ids.length; at += 50) {
      const success = ids
        .slice(at, at + 50)
        .flatMap((id) => [
          op.put(keys.alive(id), JSON.stringify(connectedAgent)),
          op.put(
            keys.host(id),
            JSON.stringify(hostOf(id, { group: `g${at % 2_500}`, state, request: wish })),
          ),
        ]);
      await client.txn({ success });
    }
    const page = await suite.open(t, 'fleet');
    await page.getByText('5,000 hosts', { exact: true }).waitFor({ timeout: 30_000 });
    const all = () => document.querySelectorAll('[data-host]').length === 5_000;
    await page.waitForFunction(all, undefined, { timeout: 30_000 });
    await writeHost(hostOf('h0', { group: 'g0', state: 'done' }));
    await page.locator('[data-host="h0"].done').waitFor();
  });
});
