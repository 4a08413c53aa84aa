import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { PolicyError } from '../policy/policy-error.ts';
import { parseCheck, runChecks } from './health-checks.ts';

/**
 * Starts a server that has the alerts of a Prometheus server below `/prometheus`. A number is a
 * status.
 */
async function startAlerts(
  t: TestContext,
  body: string,
  others: Record<string, string | number> = {},
): Promise<string> {
  const routes: typeof others = { 'api/v1/alerts': body, ...others };
  const server = createServer(({ url = '' }, response) => {
    const answer = routes[/^\/prometheus\/([^?]*)/.exec(url)?.[1] ?? ''] ?? 404;
    if (typeof answer === 'number') response.writeHead(answer).end();
    else response.end(answer);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  return `alerts:http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function result(text: string): Promise<string> {
  const { signal } = new AbortController();
  const found = await runChecks([parseCheck(text)], { env: {}, timeoutMs: 60_000, signal });
  return found.isHealthy ? 'passing' : found.why.slice(text.length + 2);
}

const alert = (alertname: string, state = 'firing') => ({ labels: { alertname }, state });
const listed = (...alerts: object[]) => JSON.stringify({ status: 'success', data: { alerts } });
const listedRules = (rules: object[]) =>
  JSON.stringify({ data: { groups: [{ interval: 60, rules }] } });

test('an alerts check passes while no relevant alert is firing', async (t) => {
  const some = listed(
    alert('Watchdog'),
    alert('DiskFull'),
    alert('DiskFull'),
    alert('Slow', 'pending'),
  );
  const rules = listedRules(['Watchdog', 'DiskFull', 'Slow'].map((name) => rule(name)));
  const url = `${await startAlerts(t, some, { 'api/v1/rules': rules })}/prometheus/`;
  assert.equal(await result(url), 'firing: DiskFull, Watchdog');
  assert.equal(await result(`${url}?ignore=Watchdog|Disk`), 'firing: DiskFull');
  assert.equal(await result(`${url}?ignore=Watchdog|Disk.*`), 'passing');
  assert.equal(await result(`${url}?only=Slow|Watch.*`), 'firing: Watchdog');
  assert.equal(await result(`${url}?only=Slow`), 'passing', 'a pending alert does not fire yet');
  assert.equal(await result(await startAlerts(t, listed())), 'answers 404');
});

test('an alerts check fails if the response is not from Prometheus', async (t) => {
  for (const body of ['<html>', 'null', '{"status":"success"}', '{"data":{"alerts":5}}']) {
    const url = `${await startAlerts(t, body)}/prometheus`;
    assert.equal(await result(url), 'the response is not from Prometheus', body);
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
  refused('alerts:http://p:9090?ignore=(', /ignore is not a valid regular expression/);
  refused('alerts:http://p:9090?only=(&only=Slow', /only is not a valid regular expression/);
  refused('alerts:http://p:9090?except=x', /unknown parameter except; use only= or ignore=/);
});

test('an alerts check cannot tell if the list may lack some alerts', async (t) => {
  const body = JSON.stringify({ data: { alerts: [] }, warnings: ['a store is down'] });
  assert.match(await result(`${await startAlerts(t, body)}/prometheus`), /^cannot tell/);
});

test('an alerts check names Alertmanager, whose list has another format', async (t) => {
  const url = await startAlerts(t, JSON.stringify({ status: 'success', data: [] }));
  assert.match(await result(`${url}/prometheus`), /Alertmanager; use the Prometheus address/);
});

test('a filter means what was typed, and still what it means in a URL', async (t) => {
  const firing = listed(alert('CephDown'), alert('Disk full'), alert('Slow'));
  const url = `${await startAlerts(t, firing)}/prometheus`;
  for (const [query, expected] of [
    ['only=Ceph.+', 'firing: CephDown'],
    ['only=Ceph.%2B', 'firing: CephDown'],
    ['only=Disk+full', 'firing: Disk full'],
    ['only=+Old|Slow', 'firing: Slow'],
    ['only=Raid#1|Slow', 'firing: Slow'],
    ['only=Slow#note', 'firing: Slow'],
    ['only=CephDown&only=Slow', 'firing: CephDown, Slow'],
    ['only=&only=Slow', 'firing: Slow'],
    ['ignore=Ceph\\w+&ignore=Disk+full', 'firing: Slow'],
    ['ignore=', 'firing: CephDown, Disk full, Slow'],
  ]) {
    assert.equal(await result(`${url}?${query}`), expected, query);
  }
});

const startedAt = Date.parse('2027-03-01T12:00:00Z');
/** Returns the time that is this number of seconds after the start of the server. */
const at = (seconds: number) => new Date(startedAt + seconds * 1_000).toISOString();
const day = 86_400;
const never = '0001-01-01T00:00:00Z';

const rule = (name: string, fields: object = {}) => ({
  type: 'alerting',
  name,
  health: 'ok',
  state: 'inactive',
  duration: 600,
  lastEvaluation: at(day),
  alerts: [],
  ...fields,
});
const pending = (since: number, evaluated: number, duration = 600) =>
  rule('Ceph', {
    state: 'pending',
    duration,
    lastEvaluation: at(evaluated),
    alerts: [{ ...alert('Ceph', 'pending'), activeAt: at(since) }],
  });
const runtimeInfo = (configured?: number) => ({
  'api/v1/status/runtimeinfo': JSON.stringify({
    data: { startTime: at(0), lastConfigTime: configured && at(configured) },
  }),
});

/** Returns the result for a server with these rules, whose list of alerts has none that fires. */
async function resultOfRules(
  t: TestContext,
  rules: object[],
  query = '',
  others: Record<string, string | number> = runtimeInfo(1),
): Promise<string> {
  const url = await startAlerts(t, listed(), { 'api/v1/rules': listedRules(rules), ...others });
  return result(`${url}/prometheus${query}`);
}

test('an alerts check cannot tell if no alerting rule counts', async (t) => {
  const rules = [rule('Ceph'), rule('Watchdog')];
  assert.equal(await resultOfRules(t, rules, '?only=Ceph'), 'passing');
  for (const query of ['?only=ceph', '?only=Ceph,Watchdog', '?ignore=.*']) {
    assert.match(await resultOfRules(t, rules, query), /^cannot tell: .* no alerting rule/, query);
  }
  for (const none of [[], [rule('job:up', { type: 'recording' })]]) {
    assert.match(await resultOfRules(t, none), /^cannot tell: the server has no alerting rule/);
  }
});

test('an alerts check cannot tell if a rule that counts has no result', async (t) => {
  for (const [fields, expected] of [
    [{ health: 'err' }, /^cannot tell: .* fails: Ceph; .*ignore=/],
    [{ health: 'unknown' }, /^cannot tell: not evaluated yet: Ceph$/],
    // vmalert calls such a rule healthy.
    [{ lastEvaluation: never }, /^cannot tell: not evaluated yet: Ceph$/],
    // The alert has begun to fire between the two requests.
    [{ state: 'firing' }, /^firing: Ceph$/],
  ] as const) {
    const rules = [rule('Ceph', fields), rule('Disk')];
    assert.match(await resultOfRules(t, rules, '', {}), expected);
    assert.equal(await resultOfRules(t, rules, '?ignore=Ceph', {}), 'passing');
  }
});

test('an alerts check cannot tell after a restart, until the alerts could fire again', async (t) => {
  const [young, held] = [
    /^cannot tell: the server has just started/,
    /^cannot tell: pending.*Ceph/,
  ];
  const quiet = (evaluated: number) => rule('Ceph', { lastEvaluation: at(evaluated) });
  const vmalert = { metrics: `up 1\nprocess_start_time_seconds ${startedAt / 1_000}\n` };
  for (const [what, one, others, expected] of [
    ['too few samples', quiet(100), runtimeInfo(1), young],
    ['enough samples', quiet(200), runtimeInfo(1), /^passing$/],
    ['pending since the start', pending(50, 500), runtimeInfo(1), held],
    ['pending after two scrapes', pending(170, 500), runtimeInfo(1), held],
    ['restored, and about to fire', pending(-5_000, 200), runtimeInfo(1), held],
    ['restored, and has never fired', pending(-5_000, 9_000, day), runtimeInfo(1), /^passing$/],
    ['pending since much later', pending(day - 60, day), runtimeInfo(1), /^passing$/],
    ['a long replay of the log', quiet(950), runtimeInfo(900), young],
    ['pending since a long replay', pending(950, 1_400), runtimeInfo(900), held],
    ['a later reload', pending(day - 60, day), runtimeInfo(day - 70), /^passing$/],
    ['Thanos', pending(50, 500), runtimeInfo(), held],
    ['vmalert, with an earlier time', pending(-30, 500), vmalert, held],
    ['vmalert, much later', pending(day - 60, day), vmalert, /^passing$/],
    ['Mimir has no start time', pending(50, 500), {}, /^passing$/],
  ] as const) {
    assert.match(await resultOfRules(t, [one], '', others), expected, what);
  }
});

test('an alerts check cannot tell without the list of rules', async (t) => {
  const resultFor = (answer: string | number) =>
    resultOfRules(t, [], '', { 'api/v1/rules': answer });
  for (const status of [302, 401, 403, 404, 429, 500, 501]) {
    assert.equal(
      await resultFor(status),
      `cannot tell: /prometheus/api/v1/rules answers ${status}`,
    );
  }
  assert.equal(await resultFor('<html>'), 'cannot tell: /prometheus/api/v1/rules lists no rules');
  const partial = JSON.stringify({ data: { groups: [] }, warnings: ['a ruler is down'] });
  assert.match(await resultFor(partial), /has warnings/);
});

test('an alerts check does without a start time that is missing, but not with a route that fails', async (t) => {
  for (const route of ['api/v1/status/runtimeinfo', 'metrics']) {
    const resultFor = (answer: string | number) =>
      resultOfRules(t, [rule('Ceph')], '', { [route]: answer });
    for (const answer of [302, 400, 403, 404, 501, '<html>']) {
      assert.equal(await resultFor(answer), 'passing', `${route}: ${answer}`);
    }
    for (const status of [429, 500, 503]) {
      assert.equal(await resultFor(status), `cannot tell: /prometheus/${route} answers ${status}`);
    }
  }
});
