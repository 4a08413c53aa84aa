import assert from 'node:assert/strict';
import { beforeEach, describe, test } from 'node:test';
import type { HostRecord } from '@lockstep/reboot-coordinator';
import type { Locator, Page } from 'playwright-core';
import { deleteEach } from '../../support/delete-each.ts';
import { noBrowser } from '../../support/processes/browser.ts';
import { details, group, hostOf, keys, registerHosts } from '../support/console-fleet.ts';
import { button, ConsoleSuite, confirm, shows } from '../support/console-page.ts';

describe("a fleet's incidents in the console", { skip: noBrowser }, () => {
  const suite = new ConsoleSuite();
  const phone = { width: 390, height: 800 };
  const at = Date.now() - 60_000;
  const request = { at, reason: 'a new kernel', isAsking: true, target: '6.2' };
  const grant = { id: 'grant-7', at, startBy: at };
  const failure = { at, reason: 'HTTP 500', version: '6.2' };
  const waiting = { state: 'waiting', request } as const;
  const failed = { state: 'failed', version: '6.2', request, grant, failure } as const;
  const updated = { state: 'done', version: '6.2' } as const;

  beforeEach(() => deleteEach(suite.client, ''));

  const register = (...hosts: HostRecord[]) => registerHosts(suite.client, hosts);
  const put = (key: string, value: object) => suite.client.put(key, JSON.stringify(value));
  const cards = (page: Page) => page.locator('.concern');
  const cell = (page: Page, id: string) => page.locator(`[data-host="${id}"]`);

  function stopBy(host: string, version = '6.2') {
    return { at, reason: '1', failures: [{ ...failure, version, host, group: 'web' }] };
  }

  function block(host: string, version = '6.2') {
    const stop = stopBy(host, version);
    return put(keys.versionPause(version), { by: 'coordinator', at, reason: '1', stop });
  }

  async function writeHistory(...entries: (readonly string[])[]): Promise<void> {
    for (const [step, [host, kind, version, name]] of entries.entries()) {
      const entry = { kind, at: at + step * 1_000, by: 'agent', host, name, version, group: 'web' };
      await put(`${keys.history}00${entry.at}-${host}`, entry);
    }
  }

  /** Waits until nothing covers the top of an element, and it is on the screen. */
  async function comesIntoView(element: Locator): Promise<void> {
    await element.page().waitForFunction(
      (one) => {
        const { left, top } = one.getBoundingClientRect();
        return one.contains(document.elementFromPoint(left + 20, top + 10));
      },
      await element.elementHandle(),
    );
  }

  test('calls the hosts that are down on a blocked version down, not at risk', async (t) => {
    await register(
      hostOf('web-1', updated),
      hostOf('web-2', { ...updated, unfit: 'disk full' }),
      hostOf('web-3', updated),
      hostOf('web-4', failed),
      hostOf('web-5', waiting),
    );
    await suite.client.delete(keys.alive('web-3'));
    await block('web-4');
    const page = await suite.open(t, 'fleet');
    await shows(cards(page), [
      /Down web-2 and web-3 run 6.2 and are down. At risk web-1 already .* Repair web-2, web-3 and web-4/,
      /^Host web-3 is not connected .* Start the agent/,
      /^Host web-2 is down/,
    ]);
    await shows(page.locator('.legend button:is(.down, .at-risk)'), ['down 2', 'at risk 1']);

    await register(hostOf('web-4', { version: '6.2', unfit: 'HTTP 500' }));
    await cell(page, 'web-4').click();
    await shows(details(page), [/^web-4 .*down .* A check is failing: HTTP 500/]);
    await shows(cards(page).first(), [
      /Down web-2, web-3 and web-4 .* Repair web-2, web-3 and web-4/,
    ]);
  });

  test('counts and filters a waiting host that is down, but not one that is starting', async (t) => {
    await register(
      hostOf('web-1', { ...waiting, unfit: 'disk full' }),
      hostOf('web-2', { provenIn: undefined }),
    );
    const page = await suite.open(t, 'fleet');
    await shows(page.locator('.legend button'), ['down 1', 'idle 1']);
    await shows(page.locator('.slots'), ['1 of 1 slot in use, 1 host down, 1 host starting']);
    await shows(page.locator('.next li'), ['web-1 down']);
    await cell(page, 'web-2').click();
    await details(page).getByText('It will count as up once its checks have passed').waitFor();
    await page.locator('.legend button.down').click();
    await shows(page.locator('.cell'), [/^web-1 down .* check failing$/]);
  });

  test('shows no success for an update that was rolled back', async (t) => {
    await register(hostOf('web-1', { state: 'done', failure }), hostOf('web-2'));
    await block('web-1');
    await writeHistory(
      ['web-2', 'granted', '6.2'],
      ['web-2', 'done', '6.2'],
      ['web-1', 'granted', '6.2'],
      ['web-1', 'failed', '6.2'],
      ['web-1', 'done', '6.1'],
    );
    const page = await suite.open(t, 'fleet');
    await shows(page.locator('.timeline li'), [
      'web-1 web 6.2 failed, rolled back',
      'web-2 web 6.2 now blocked took 1 s',
    ]);
    assert.equal(await page.locator('.fleet :is(.result, .cell).done').count(), 0);
  });

  test('keeps a failed update in the timeline after a later reboot rolls it back', async (t) => {
    await register(hostOf('web-1', { state: 'done', version: '6.1' }));
    await writeHistory(
      ['web-1', 'granted'],
      ['web-1', 'verifying', '6.2'],
      ['web-1', 'failed', '6.2'],
      ['web-1', 'released'],
      ['web-1', 'granted'],
      ['web-1', 'done', '6.1'],
    );
    const page = await suite.open(t, 'fleet');
    await shows(page.locator('.timeline li'), [
      'web-1 web 6.2 failed, rolled back',
      'web-1 web 6.1 took 1 s',
    ]);
  });

  test('says what a requested reboot waits for, and withdraws the request', async (t) => {
    await register(hostOf('web-1'), hostOf('web-2', waiting));
    await block('db-1');
    const page = await suite.open(t, 'fleet/web-2');
    const rebootNow = async (reason: RegExp, outcome: RegExp) => {
      await button(details(page), 'Reboot now…').click();
      await shows(page.locator('.effects li').last(), [reason]);
      await confirm(page, 'Reboot now');
      await shows(page.locator('.toast p'), [outcome]);
    };
    await rebootNow(/wait because version 6.2 is blocked/, /wait because version 6.2 is blocked/);
    await shows(cell(page, 'web-2'), [/reboot requested$/]);
    await button(details(page), 'Withdraw request…').click();
    await confirm(page, 'Withdraw request');
    assert.equal(await suite.client.get(keys.now('web-2')), undefined);

    await put(keys.groupPause('web'), { by: 'ann', reason: 'sale', at });
    await group(page, 'web').getByText('paused by ann').waitFor();
    await cell(page, 'web-1').click();
    await details(page).getByRole('heading', { name: 'web-1' }).waitFor();
    await rebootNow(/wait because .* is paused by ann: sale/, /wait because .* is paused by ann/);
  });

  test('explains a wait for the canary or a pause without a click', async (t) => {
    const running = { version: '6.2', since: at };
    const trying = { version: '6.2', forMs: 3_600_000, isNewKernel: true };
    await register(hostOf('web-1', { ...updated, running, trying }), hostOf('web-2', waiting));
    await put(keys.group('web'), { limit: { count: 1 }, canary: 'web', canaryForMs: 3_600_000 });
    const page = await suite.open(t, 'fleet');
    await shows(page.locator('.canary'), [/^Waiting because .* testing 6.2, until .*\d\d:\d\d/]);
    await shows(cell(page, 'web-1'), [/canary for 6.2$/]);
    await shows(page.locator('.next li'), [/^web-2 waiting .* for the canary$/]);
    await put(keys.groupPause('web'), { by: 'ann', reason: 'sale', at });
    await shows(page.locator('.next li'), [/^web-2 waiting .* for a pause to end$/]);
    await page.getByRole('link', { name: /^Overview/ }).click();
    await shows(cards(page), [/^Group web is paused 1 host is waiting/]);
  });

  test("a card's next step follows the incident, and nothing is left after it", async (t) => {
    await register(hostOf('web-1', failed), hostOf('web-2', waiting));
    await block('web-1');
    await put(keys.halt('web'), stopBy('web-1'));
    const page = await suite.open(t, 'fleet');
    await shows(cards(page), [/Next Repair web-1 and publish a fixed version/]);
    const fixed = { ...waiting, request: { ...request, target: '6.3' } };
    await register(hostOf('web-2', fixed));
    await shows(cards(page), [/Next Version 6.3 is available instead. Repair web-1. Then resume/]);
    await register(hostOf('web-1', { ...fixed, version: '6.2' }));
    await shows(cards(page), [
      /web-1 failed on 6.2.* instead. Resume group web. Impact .* web-1 and web-2 are waiting .* Resume…$/,
    ]);
    await button(cards(page), 'Resume…').click();
    await confirm(page, 'Resume');
    await page.getByText('At risk: web-1 still runs the blocked version').waitFor();
    await register(...['web-1', 'web-2'].map((id) => hostOf(id, { ...updated, version: '6.3' })));
    await shows(page.locator('.cell.done'), [/6.3$/, /6.3$/]);
    assert.doesNotMatch(await page.locator('.fleet').innerText(), /6\.2|Unblock/);
  });

  test("puts a newly failed host on a phone's first screen, and the older cards a click away", async (t) => {
    for (const name of ['a', 'b', 'c']) {
      await put(keys.group(name), { limit: { count: 1 } });
      await put(keys.halt(name), { at, reason: '2 failures' });
      const target = `7.${name}`;
      await register(hostOf(`${name}-1`, { ...waiting, request: { ...request, target } }));
      await block('db-1', target);
    }
    const unrelated = { ...failed, failure: { at, reason: 'no disk' } };
    await register(hostOf('web-1', { ...unrelated, since: at }));
    const page = await suite.open(t, 'fleet');
    await page.setViewportSize(phone);
    await register(hostOf('web-2', unrelated));
    await shows(page.locator('.concern h3'), [/^Host web-2/, /^Host web-1/, /./]);
    await comesIntoView(cards(page).first());
    await button(page, 'Show 5 more').click();
    await shows(page.locator('.concern h3'), Array(8).fill(/./));
    await button(page, 'Show fewer').press('Enter');
    await shows(page.locator('.concern h3'), Array(3).fill(/./));
    await group(page, 'c').getByRole('link', { name: 'Halted' }).click();
    await shows(page.locator('.concern:focus h3'), [/^Group c is halted/]);
  });

  test("on a phone, a card's links lead to the host's cell and back to the title", async (t) => {
    const name = (number: number) => `ip-10-20-30-${number}.eu-central-1.compute.internal`;
    const others = [1, 2, 3, 4, 5, 6].map((one) =>
      hostOf(`a${one}`, { ...updated, name: name(one) }),
    );
    await register(...others, hostOf('z', { ...failed, name: name(9) }), hostOf('y', waiting));
    await block('z');
    await writeHistory(
      ...others.flatMap(({ id }) => ['granted', 'done'].map((kind) => [id, kind])),
    );
    const page = await suite.open(t, 'fleet');
    await page.setViewportSize(phone);
    await page.locator('.timeline').waitFor();
    await page.getByRole('link', { name: `Show ${name(9)}` }).click();
    await details(page)
      .getByRole('heading', { name: name(9) })
      .waitFor();
    await comesIntoView(cell(page, 'z'));
    const isCut = (one: Element) => one.scrollWidth > one.clientWidth;
    assert.equal(await cell(page, 'z').locator('.name').evaluate(isCut), false);
    await details(page).getByRole('link', { name: 'See what failed' }).click();
    await comesIntoView(page.locator('.concern h3'));
    await page.getByRole('link', { name: `Show ${name(9)}` }).click();
    await comesIntoView(cell(page, 'z'));
  });

  test('keeps the name of a host that was removed', async (t) => {
    await register(hostOf('web-2', waiting));
    await block('a3f9c2d1');
    await writeHistory(['a3f9c2d1', 'decommissioned', '6.2', 'web-1']);
    const page = await suite.open(t, '');
    await shows(cards(page), [/^Version 6.2 is blocked .* web-1 failed on 6.2/]);
  });

  test("keeps a group's buttons in place while the timeline fills", async (t) => {
    const ids = ['web-1', 'web-2', 'web-3', 'web-4'];
    await register(...ids.map((id) => hostOf(id, waiting)));
    await writeHistory(['web-1', 'granted']);
    const page = await suite.open(t, 'fleet');
    const topWith = async (rows: number) => {
      await shows(page.locator('.timeline li'), Array(rows).fill(/./));
      return (await button(group(page, 'web'), 'Pause…').boundingBox())?.y;
    };
    const before = await topWith(1);
    await writeHistory(...ids.map((id) => [id, 'granted']));
    assert.equal(await topWith(4), before);
  });
});
