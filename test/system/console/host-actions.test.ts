import assert from 'node:assert/strict';
import { beforeEach, describe, test } from 'node:test';
import type { HostRecord } from '@lockstep/reboot-coordinator';
import type { Page } from 'playwright-core';
import { deleteEach } from '../../support/delete-each.ts';
import { noBrowser } from '../../support/processes/browser.ts';
import { details, group, hostOf, keys, registerHosts } from '../support/console-fleet.ts';
import { button, ConsoleSuite, confirm, shows } from '../support/console-page.ts';

describe('what the console offers and claims for a host', { skip: noBrowser }, () => {
  const suite = new ConsoleSuite();
  const at = Date.now() - 60_000;
  const request = { at, reason: 'a new kernel', isAsking: true, target: '6.2' };
  const grant = { id: 'grant-7', at, startBy: at };
  const failure = { at, reason: 'HTTP 500', version: '6.2' };
  const waiting = { state: 'waiting', request } as const;
  const failed = { state: 'failed', version: '6.2', request, grant, failure } as const;
  const quarantined = { ...waiting, loop: { cause: '6.2', boots: 3 } };
  const pause = { by: 'ann', reason: 'repair', at };
  const stop = { at, reason: '1', failures: [{ ...failure, host: 'web-1', group: 'web' }] };

  beforeEach(() => deleteEach(suite.client, ''));

  const register = (...hosts: HostRecord[]) => registerHosts(suite.client, hosts);
  const put = (key: string, value: object) => suite.client.put(key, JSON.stringify(value));
  const block = () => put(keys.versionPause('6.2'), { by: 'coordinator', at, reason: '1', stop });
  const cards = (page: Page) => page.locator('.concern');
  const cell = (page: Page, id: string) => page.locator(`[data-host="${id}"]`);

  async function select(page: Page, id: string): Promise<void> {
    await cell(page, id).click();
    await details(page).getByRole('heading', { name: id }).waitFor();
  }

  async function act(page: Page, label: string, reason?: string): Promise<void> {
    await button(details(page), `${label}…`).click();
    await confirm(page, label, reason);
  }

  test('the Overview counts hosts that have failed or are down, even if paused', async (t) => {
    await register(hostOf('web-1'), hostOf('web-2'));
    const page = await suite.open(t, '');
    const tile = page.locator('.tile', { hasText: 'Hosts' });
    await shows(tile, ['Hosts 2 none needs a reboot']);
    await register(hostOf('web-2', { unfit: 'disk full' }));
    await shows(page.locator('.concern.bad h3'), ['Host web-2 is down']);
    await put(keys.hostPause('web-2'), pause);
    await shows(cards(page), []);
    await shows(tile, ['Hosts 2 1 down']);
    await register(hostOf('web-1', failed), hostOf('web-3', waiting), hostOf('web-4', waiting));
    await suite.client.delete(keys.alive('web-4'));
    await shows(tile, ['Hosts 4 1 failed, 2 down, 1 to reboot']);
  });

  test('offers "Reboot now" unless the request could never run', async (t) => {
    const [resumeFirst, noClient] = [/resume it first/, /until its FleetLock client requests/];
    const rows: [id: string, record: Partial<HostRecord>, refusal?: RegExp][] = [
      ['paused', {}, resumeFirst],
      ['quarantined', quarantined, resumeFirst],
      ['fleetlock-idle', { via: 'fleetlock' }, noClient],
      ['fleetlock-waiting', { via: 'fleetlock', ...waiting }],
      ['paused-for-an-hour', {}],
      ['disconnected', {}],
      ['undeclared', { group: 'new' }],
      ['blocked', waiting],
    ];
    await register(...rows.map(([id, record]) => hostOf(id, record)));
    await put(keys.hostPause('paused'), pause);
    await put(keys.hostPause('paused-for-an-hour'), { ...pause, until: at + 3_600_000 });
    await put(keys.groupPause('web'), pause);
    await suite.client.delete(keys.alive('disconnected'));
    await block();
    const page = await suite.open(t, 'fleet');
    for (const [id, , refusal] of rows) {
      await select(page, id);
      assert.equal(await button(details(page), 'Reboot now…').count(), refusal ? 0 : 1, id);
      if (refusal) assert.match(await details(page).innerText(), refusal);
    }
  });

  test('requests no reboot of a host that was paused after the dialog opened', async (t) => {
    await register(hostOf('web-1'));
    const page = await suite.open(t, 'fleet/web-1');
    await button(details(page), 'Reboot now…').click();
    await put(keys.hostPause('web-1'), pause);
    await button(page.getByRole('dialog'), 'Reboot now').click();
    await shows(page.locator('#dialog-fault'), [/^Nothing was done/]);
    assert.equal(await suite.client.get(keys.now('web-1')), undefined);
  });

  test('warns before rebooting a host that is at risk, unless it has a fix', async (t) => {
    const fixed = { ...waiting, request: { ...request, target: '6.3' }, version: '6.2' };
    await register(hostOf('web-2', { version: '6.2' }), hostOf('web-3', fixed));
    await block();
    const page = await suite.open(t, 'fleet/web-2');
    await page.getByText('Version 6.2 stays blocked because web-1 failed on it').waitFor();
    await button(details(page), 'Reboot now…').click();
    await shows(page.locator('dialog .notice'), [/^It runs version 6.2, which is blocked/]);
    await button(page.getByRole('dialog'), 'Cancel').click();
    await select(page, 'web-3');
    await button(details(page), 'Reboot now…').click();
    await page.getByRole('dialog').getByText('Reboot web-3 now').waitFor();
    await shows(page.locator('dialog .notice'), []);
  });

  test('a host with a requested reboot counts as waiting, and a resume says that it cancels it', async (t) => {
    await register(hostOf('web-1'), hostOf('web-2', waiting));
    const page = await suite.open(t, 'fleet/web-1');
    await act(page, 'Reboot now');
    await shows(cell(page, 'web-1'), [/waiting .* reboot requested$/]);
    await shows(page.locator('.rollout'), ['0 of 2 up to date · 2 waiting']);
    await act(page, 'Pause');
    await act(page, 'Resume');
    await page.getByText('web-1 resumed, and the request to reboot it was canceled.').waitFor();
  });

  test("releasing a failed host's slot leaves one incident, and its failure in the timeline", async (t) => {
    await register(hostOf('web-1', { ...failed, unfit: 'HTTP 500' }), hostOf('web-2', waiting));
    await block();
    for (const [step, kind] of ['granted', 'failed'].entries()) {
      const entry = { kind, at: at + step, by: 'agent', host: 'web-1', group: 'web' };
      await put(`${keys.history}00${entry.at}-web-1`, { ...entry, version: '6.2' });
    }
    const page = await suite.open(t, 'fleet/web-1');
    await act(page, 'Release slot', 'stuck');
    await shows(page.locator('.timeline li'), ['web-1 web 6.2 failed, released']);
    await shows(cards(page), [/^Host web-1 is down .* Next Repair web-1 and publish a fixed/]);
  });

  test('removing a host needs a real reason, and ends the advice to fix it', async (t) => {
    await register(hostOf('web-1'), hostOf('web-2', waiting));
    await put(keys.halt('web'), stop);
    await suite.client.delete(keys.alive('web-1'));
    const page = await suite.open(t, 'fleet/web-1');
    await button(details(page), 'Remove…').click();
    await page.getByLabel('Reason').fill('   ');
    assert.equal(await page.locator('#reason:invalid').count(), 1);
    await confirm(page, 'Remove', 'scrapped');
    await shows(cards(page), [/^Group web is halted .* Next Resume group web\./]);
  });

  test('cards name a button instead of the command that does the same', async (t) => {
    await register(hostOf('web-1', quarantined), hostOf('web-2', { ...failed, via: 'fleetlock' }));
    await put(keys.group('db'), { limit: { count: 1 } });
    await put(keys.halt('db'), { at, reason: '2 failures' });
    const page = await suite.open(t, '');
    await page.getByText('Investigate, then resume the host.').waitFor();
    await page.getByText('Release its slot only if it cannot be recovered.').waitFor();
    await page.getByText('Then resume group db.').waitFor();
    assert.doesNotMatch(await page.locator('main').innerText(), /lockstep reboot/);
  });

  test('a filter ends when it matches nothing, or hides the host that a link leads to', async (t) => {
    await register(hostOf('web-1', { unfit: 'disk full' }), hostOf('web-2', waiting));
    const page = await suite.open(t, 'fleet');
    const names = page.locator('.cell .name');
    await page.locator('.legend button.waiting').click();
    await shows(names, ['web-2']);
    await cards(page).getByRole('link', { name: 'Host web-1 is down' }).click();
    await shows(names, ['web-1', 'web-2']);
    await page.locator('.legend button.down').click();
    await shows(names, ['web-1']);
    await register(hostOf('web-1'));
    await shows(names, ['web-1', 'web-2']);
  });

  test('routine waits look routine, and a long pause reason stays in its header', async (t) => {
    const retrying = { ...request, gaveBack: 'it failed: HTTP 500', notBefore: at + 600_000 };
    const unknownNeed = { since: Date.now(), why: 'no answer yet', cause: 'unanswered' };
    await register(
      hostOf('web-1', { ...waiting, request: retrying }),
      hostOf('web-2', { state: 'done', unknownNeed }),
    );
    const page = await suite.open(t, 'fleet/web-1');
    await shows(page.locator('.cell'), [/retrying at .*\d\d:\d\d/, /checking for updates$/]);
    await shows(page.locator('.why-not li'), [/retrying at .*; “Reboot now” skips the wait$/]);
    await put(keys.groupPause('web'), { ...pause, reason: `https://x/${'a'.repeat(120)}` });
    const tag = await group(page, 'web').getByText('paused by ann').boundingBox();
    const head = await page.locator('.group-info').boundingBox();
    assert.ok(tag && head && tag.x + tag.width <= head.x + head.width);
  });
});
