import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { PolicyError } from '../../policy/fault.ts';
import { parseCheck, runChecks } from './checks.ts';

/** Starts a server that has the alerts of a Prometheus server below `/prometheus`. */
async function startAlerts(t: TestContext, body: string): Promise<string> {
  const server = createServer((request, response) => {
    const isKnown = request.url === '/prometheus/api/v1/alerts';
    response.writeHead(isKnown ? 200 : 404).end(isKnown ? body : '');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  return `alerts:http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function result(text: string): Promise<string> {
  const { signal } = new AbortController();
  const found = await runChecks([parseCheck(text)], { env: {}, timeoutMs: 60_000, signal });
  return found.isGreen ? 'green' : found.why.slice(text.length + 2);
}

const alert = (alertname: string, state = 'firing') => ({ labels: { alertname }, state });
const listed = (...alerts: object[]) => JSON.stringify({ status: 'success', data: { alerts } });

test('an alerts check is green while no alert fires that counts', async (t) => {
  const some = listed(
    alert('Watchdog'),
    alert('DiskFull'),
    alert('DiskFull'),
    alert('Slow', 'pending'),
  );
  const url = `${await startAlerts(t, some)}/prometheus/`;
  assert.equal(await result(url), 'firing: DiskFull, Watchdog');
  assert.equal(await result(`${url}?ignore=Watchdog|Disk`), 'firing: DiskFull');
  assert.equal(await result(`${url}?ignore=Watchdog|Disk.*`), 'green');
  assert.equal(await result(`${url}?only=Slow|Watch.*`), 'firing: Watchdog');
  assert.equal(await result(`${url}?only=Slow`), 'green', 'a pending alert does not fire yet');
  assert.equal(await result(await startAlerts(t, listed())), 'answers 404');
});

test('an alerts check is red if the response is not one of Prometheus', async (t) => {
  for (const body of ['<html>', 'null', '{"status":"success"}', '{"data":{"alerts":5}}']) {
    const url = `${await startAlerts(t, body)}/prometheus`;
    assert.equal(await result(url), 'the response is not one of Prometheus', body);
  }
  const many = listed(...Array.from({ length: 9 }, (_, at) => alert(`A${at}`)));
  const url = `${await startAlerts(t, many)}/prometheus`;
  assert.equal(await result(url), 'firing: A0, A1, A2, A3, A4 and 4 more');
});

test('an alerts check with an invalid parameter is refused', () => {
  const refused = (text: string, says: RegExp) =>
    assert.throws(
      () => parseCheck(text),
      (error: Error) => error instanceof PolicyError && says.test(error.message),
    );
  refused('alerts:http://p:9090?only=', /only= is empty/);
  refused('alerts:prometheus:9090', /needs a full URL/);
  refused('alerts:http://p:9090?ignore=(', /ignore is not a regular expression/);
  refused('alerts:http://p:9090?except=x', /unknown parameter except; use only= or ignore=/);
});

test('an alerts check cannot tell if the list may lack some alerts', async (t) => {
  const body = JSON.stringify({ data: { alerts: [] }, warnings: ['a store is down'] });
  assert.match(await result(`${await startAlerts(t, body)}/prometheus`), /^cannot tell/);
});
