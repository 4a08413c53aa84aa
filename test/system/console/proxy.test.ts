import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { Client } from '@lockstep/client';
import { codeBlocks } from '../../lint/documents.ts';
import { files, read } from '../../lint/sources.ts';
import { freePortRun } from '../../support/network/ports.ts';
import { noBrowser } from '../../support/processes/browser.ts';
import { smallFiles, startCluster } from '../../support/processes/real-cluster.ts';
import { button, ConsoleSuite, replaceText, shows } from '../support/console-page.ts';
import { noProxies, startNginx } from '../support/reverse-proxies.ts';

/** Starts nginx with the configuration of the manual. */
function startProxy(t: TestContext, member: string, port: number, change = (site: string) => site) {
  const [block, other] = files
    .filter((file) => /^docs\/.*\.md$/.test(file))
    .flatMap((file) => codeBlocks(read(file)))
    .filter(({ language }) => language === 'nginx');
  assert.ok(block !== undefined && other === undefined, 'the manual has one block for nginx');
  const site = block.code
    .replaceAll('127.0.0.1:2379', member)
    .replaceAll('127.0.0.1:8080', `127.0.0.1:${port}`);
  return startNginx(t, change(site), port);
}

describe('the console behind the nginx of the manual', { skip: noBrowser || noProxies }, () => {
  const suite = new ConsoleSuite();

  /** Returns the addresses of a member that allows the origin of its proxy, and of that proxy. */
  async function startAllowed(t: TestContext, change?: (site: string) => string) {
    const port = await freePortRun(1);
    const flags = [
      '--console-label',
      '<prod> & "eu":red',
      '--allow-origin',
      `http://127.0.0.1:${port}`,
    ];
    const [member = ''] = (await startCluster(t, 1, [...smallFiles, ...flags])).endpoints;
    await startProxy(t, member, port, change);
    return { member, proxy: `127.0.0.1:${port}` };
  }

  test('works below the path, with all its parts, and names the cluster', async (t) => {
    const { member, proxy } = await startAllowed(t);
    const client = new Client({ endpoints: member });
    t.after(() => client.close());
    await client.put('app/port', '80');
    await client.put('.lockstep-schema/app/', '{"properties":{"port":{"type":"integer"}}}');
    const page = await suite.open(t, 'keys/app/port', { addresses: [proxy], path: '/lockstep/' });
    await shows(page.locator('h1 .cluster'), ['<prod> & "eu"']);
    assert.equal(await page.title(), 'app/port · <prod> & "eu"');
    assert.equal(
      await page.locator('header').evaluate((header) => getComputedStyle(header).borderTopColor),
      'rgb(179, 38, 30)',
    );
    await button(page, 'Edit').click();
    await replaceText(page, '443');
    await page.getByText('The value matches the schema.').waitFor();
    await button(page, 'Save').click();
    await page.locator('#value').getByText('443').waitFor();
    await page.context().grantPermissions(['clipboard-read']);
    await button(page, 'Copy link').click();
    assert.equal(
      await page.evaluate(() => navigator.clipboard.readText()),
      `http://${proxy}/lockstep/#keys/app/port`,
    );
    await button(page, 'Export').click();
    await shows(page.locator('.plan'), ['{ "port": 443 }']);
    await page.goto(`http://${proxy}/lockstep#fleet`);
    await page.getByText('No hosts are registered').waitFor();
    // Otherwise the page would outlive its member, and complain.
    await page.close();
  });

  test('names the missing --allow-origin', async (t) => {
    const port = await freePortRun(1);
    await startProxy(t, suite.address, port);
    const page = await suite.newPage(t);
    await page.goto(`http://127.0.0.1:${port}/lockstep/`);
    await page
      .getByText(`Start the members with --allow-origin http://127.0.0.1:${port}`)
      .waitFor();
  });

  test('names the headers that a proxy does not forward', async (t) => {
    const { proxy } = await startAllowed(t, (site) =>
      site.replace(/.*proxy_set_header Upgrade.*/, ''),
    );
    const page = await suite.newPage(t);
    await page.goto(`http://${proxy}/lockstep/`);
    await page.getByText('it must forward the Upgrade and Connection headers.').waitFor();
  });

  test('lets a page of another site neither write, nor connect, nor show the console in a frame', async (t) => {
    const port = await freePortRun(1);
    const site = `server { listen 127.0.0.1:${port}; location / { default_type text/html; return 200 '<body>'; } }`;
    await startNginx(t, site, port);
    const page = await suite.newPage(t);
    await page.goto(`http://127.0.0.1:${port}/`);
    const socket = await page.evaluate(async (member) => {
      const body = '{"key":"reboot/pauses/fleet","value":"{}"}';
      await fetch(`http://${member}/v1/kv.put`, { method: 'POST', mode: 'no-cors', body }).catch(
        () => {},
      );
      const frame = Object.assign(document.createElement('iframe'), { src: `http://${member}/` });
      await new Promise((loaded) =>
        document.body.appendChild(frame).addEventListener('load', loaded),
      );
      const opening = new WebSocket(`ws://${member}/v1/ws`, 'lockstep.v1');
      return new Promise((ended) => {
        for (const type of ['open', 'error']) opening.addEventListener(type, () => ended(type));
      });
    }, suite.address);
    assert.equal(socket, 'error');
    assert.deepEqual(await suite.values('reboot/'), {});
    assert.equal(await page.frameLocator('iframe').locator('#console').count(), 0);
  });
});
