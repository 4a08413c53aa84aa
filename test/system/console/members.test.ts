import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { Client, Maintenance, Members } from '@lockstep/client';
import { freePortRun } from '../../support/network/ports.ts';
import { noBrowser } from '../../support/processes/browser.ts';
import { lockstep, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { Server } from '../../support/processes/server.ts';
import { button, ConsoleSuite, replaceText, row, shows } from '../support/console-page.ts';

describe('the members in the console', { skip: noBrowser }, () => {
  const suite = new ConsoleSuite();
  // Killing a member, also during cleanup, resets the requests in flight and refuses later ones.
  const complaints = [/ERR_CONNECTION_(REFUSED|RESET)|WebSocket connection to/];

  test('shows the status of the member, and the requests without those of the page', async (t) => {
    let writing: NodeJS.Timeout | undefined;
    t.after(() => clearInterval(writing));
    const page = await suite.open(t, 'members');
    const card = page.locator('.card', { hasText: 'this member' });
    await card.getByText('leader', { exact: true }).waitFor();
    await card.getByText(suite.address, { exact: true }).waitFor();
    const { raftTerm } = await new Maintenance(suite.client).status();
    const facts = await page.locator('.columns').innerText();
    assert.match(facts, new RegExp(`Term\\s+${raftTerm}\\b`));
    assert.match(facts, /Total size\s+[\d.]+ \w+ of [\d.]+ GiB/);
    const charts = (text: RegExp) =>
      page.locator('.charts', { hasText: text }).first().waitFor({ timeout: 30_000 });
    await charts(/^\s*0 requests per second.*median –\s+p99 –/s);
    writing = setInterval(() => suite.client.put('rate/a', '1').catch(() => {}), 500);
    await charts(/^\s*(?!0 )[\d.]+ requests per second.*median [\d.]+ ms\s+p99 [\d.]+ ms/s);
    assert.match((await page.locator('path.rate').getAttribute('d')) ?? '', /^M[\d.]+ [\d.]+h0L/);
  });

  test('shows that the only member is unreachable, and reconnects when it is back', async (t) => {
    await suite.client.put('kill/a', 'before');
    const page = await suite.open(t, 'keys/kill/a', { complaints });
    await page.locator('#value').getByText('before').waitFor();
    await suite.kill();
    await page.getByText(/Disconnected since/).waitFor();
    await page.locator('body.stale #connection').getByText('Disconnected').waitFor();
    assert.equal(
      await page.locator('#value').innerText(),
      'before',
      'the last value stays visible',
    );
    await suite.serve();
    await suite.put({ 'kill/a': 'after', 'kill/b': 'new' });
    await page.locator('#value').getByText('after').waitFor();
    await row(page, 'b').waitFor();
    await page.locator('body:not(.stale) #connection').getByText('Connected').waitFor();
  });

  test('says if another cluster answers at its address, and no longer shows the label', async (t) => {
    const port = await freePortRun(2);
    const [address, peer] = [`127.0.0.1:${port}`, `127.0.0.1:${port + 1}`];
    const serve = async (directory: string, ...flags: string[]) => {
      const args = [
        'serve',
        '--listen',
        address,
        '--peer-listen',
        peer,
        '--data-dir',
        directory,
        ...flags,
      ];
      const member = new Server({ name: 'the member', address, args });
      t.after(() => member.kill());
      await member.run();
      return member;
    };
    const first = await serve(temporaryDirectory(), '--console-label', 'staging');
    const [file, restored] = ['b.snap', 'data'].map((name) => join(temporaryDirectory(), name));
    await lockstep(['snapshot', 'save', `${file}`, '--endpoints', address]);
    await lockstep([
      'snapshot',
      'restore',
      `${file}`,
      '--data-dir',
      `${restored}`,
      '--initial-cluster',
      `default=${peer}`,
    ]);
    const page = await suite.open(t, 'members', { complaints, addresses: [address] });
    await page.getByText('this member').waitFor();
    await shows(page.locator('h1 .cluster'), ['staging']);
    await first.kill();
    const second = await serve(`${restored}`);
    await shows(page.locator('.notice'), [/^A different cluster is now responding/]);
    await shows(page.locator('h1 .cluster'), []);
    await second.kill();
    await page.getByText(/Disconnected since/).waitFor();
    await serve(temporaryDirectory(), '--initial-cluster-token', 'unrelated');
    await shows(page.locator('.notice'), [/^A different cluster is now responding/]);
  });

  test('leaves an unhealthy member, and names it', async (t) => {
    const cluster = await startCluster(t, 3);
    const client = new Client({ endpoints: cluster.endpoints });
    t.after(() => client.close());
    const isComplete = async () =>
      (await new Members(client).list()).every(({ clientAddress }) => clientAddress !== '');
    await until('all members have their address', isComplete, cluster);
    await cluster.caughtUp();
    const page = await suite.open(t, 'members', { complaints, addresses: cluster.endpoints });
    await page.getByText('3 members are up').waitFor();
    const { header } = await cluster.member(0).status();
    await new Maintenance(client).arm(header.memberId, 'corrupt');
    await shows(page.locator('.notice.bad'), [
      /^Member a is unhealthy\. 2 of 3 members are up\. .* The console has switched to [bc]\.$/,
    ]);
    await shows(page.locator('.card.down'), [/^a unhealthy .* Member a is corrupt/]);
    await page.getByRole('link', { name: /^Overview/ }).click();
    await page.locator('.concern', { hasText: 'Member a is unhealthy' }).waitFor();
  });

  test('moves to another member with its unsaved text, and shows in red which member is down', async (t) => {
    const cluster = await startCluster(t, 3);
    const client = new Client({ endpoints: cluster.endpoints });
    t.after(() => client.close());
    await client.put('a', 'old');
    const lists = async () =>
      (await new Members(client).list()).every(({ clientAddress }) => clientAddress !== '');
    await until('all members have their address', lists, cluster);
    await cluster.caughtUp();
    const page = await suite.open(t, 'keys/a', { complaints, addresses: cluster.endpoints });
    await button(page, 'Edit').click();
    await replaceText(page, 'mine');
    // The page preloads its other modules in case it has to fail over.
    const files: string[] = await page.evaluate(async () =>
      (await fetch('console-files.json')).json(),
    );
    await page.waitForFunction(
      (parts) =>
        parts.every((part) => performance.getEntries().some(({ name }) => name.endsWith(part))),
      files.filter((file) => file.endsWith('.js') && !file.includes('worker')),
    );
    await cluster.member(0).kill();
    await shows(page.locator('.notices .notice'), [
      /^Member a is down\. 2 of 3 members are up\. One more failure will stop writes\. The console has switched to [bc]\.$/,
    ]);
    await cluster.leader();
    await button(page, 'Save').click();
    await page.locator('#value').getByText('mine').waitFor();
    assert.equal((await client.get('a'))?.value, 'mine');
    await button(page, 'Export').click();
    await shows(page.locator('.plan'), ['{ "a": "mine" }']);
    await page.keyboard.press('Escape');
    await page.getByRole('link', { name: /^Overview/ }).click();
    await page
      .locator('.concern', { hasText: 'Member a is down' })
      .getByRole('link', { name: 'Show' })
      .click();
    const down = page.locator('.card.down');
    await shows(down, [/^a down .* Unreachable from [bc] since \w{3} \d+ \w+, \d\d:\d\d /]);
    const color = await down
      .getByText('down', { exact: true })
      .evaluate((tag) => getComputedStyle(tag).backgroundColor);
    assert.equal(color, 'rgb(179, 38, 30)');
    await cluster.member(1).kill();
    await page
      .locator('.notices')
      .getByText('1 of 3 members is up. Quorum is lost, so writes will fail')
      .waitFor();
  });
});
