import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { eventsOf } from '../../../server/test/support/event-stream.ts';
import { codeBlocks } from '../../lint/documents.ts';
import { read } from '../../lint/sources.ts';
import { open } from '../../support/members/apis.ts';
import { noBrowser, openBrowser } from '../../support/processes/browser.ts';
import { until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';

test('[W-58] the ticket of one member opens the event stream on another member, and no log contains it', async (t) => {
  const cluster = await startCluster(t, 3);
  const [first, second] = cluster.endpoints;
  let headers = {};
  const call = async (method: string, params: object, address = first) => {
    const body = JSON.stringify(params);
    const url = `http://${address}/v1/${method}`;
    const response = await fetch(url, { method: 'POST', headers, body });
    const answer = await response.json();
    assert.equal(response.status, 200, JSON.stringify(answer));
    // biome-ignore lint/suspicious/noExplicitAny: the test reads results of several methods.
    return answer as any;
  };
  await call('auth.userAdd', { name: 'root', password: 'secret' });
  await call('auth.userGrantRole', { name: 'root', role: 'root' });
  await call('auth.enable', {});
  const { token } = await call('auth.login', { name: 'root', password: 'secret' });
  headers = { authorization: `Bearer ${token}` };
  const { url, ticket } = await call('watch-ticket?prefix=config/&initial', {});
  await until('the second member knows the user', async () => {
    const response = await fetch(`http://${second}/v1/auth.userList`, { method: 'POST', headers });
    return response.status === 200;
  });
  const port = Number(second?.split(':')[1]);
  const response = await open({ apis: { port } }, url);
  assert.equal(response.statusCode, 200);
  const events = eventsOf(response);
  assert.equal(JSON.parse((await events.next()).value.data).reset, 'initial');
  await events.next();
  await call('kv.put', { key: 'config/a', value: '1' });
  assert.equal(JSON.parse((await events.next()).value.data).events[0].kv.value, '1');
  response.destroy();
  assert.equal((await fetch(`http://${second}${url}x`)).status, 401);
  assert.ok(!cluster.describe().includes(ticket));
  if (!noBrowser) assert.match(await messageInPage(t, `http://${second}`, token), /"value":"1"/);
});

/** Runs the code of the guide in a browser, and returns the first message of its stream. */
async function messageInPage(t: TestContext, member: string, token: string): Promise<string> {
  const blocks = codeBlocks(read('docs/guide/browsers.md'));
  const code = blocks.find(({ language }) => language === 'js')?.code;
  const browser = await openBrowser();
  t.after(() => browser.close());
  const tab = await browser.newPage();
  await tab.goto(`${member}/version`);
  return tab.evaluate(`(async () => {
    const [member, token] = ${JSON.stringify([member, token])};
    ${code}
    return new Promise((resolve) => { stream.onmessage = ({ data }) => resolve(data); });
  })()`);
}
