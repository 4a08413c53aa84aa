import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { virtualTime } from '../../test/support/virtual-time.ts';
import { BalancedService } from './balanced-service.ts';

const { signal } = new AbortController();
const minuteMs = 60_000;
const always = [0, Number.POSITIVE_INFINITY];
const onWait = async () => {};
const done = { isDone: true };
const backend = (name, spares) => ({ name: `${name} at 10.0.0.1:8404`, spares, isUsed: true });
const context = { env: {}, timeoutMs: 1_000, signal };

/** A host in virtual time. Each request and connection is open from one time to another. */
function hostWith(options = {}) {
  const time = virtualTime();
  const world = {
    time,
    requests: [],
    connections: [],
    /** Replaces the fields of the host's row. */
    row: {},
    otherRows: [],
    /** Replaces `otherRows` on some pages. */
    rowsOfPage: {},
    isAway: false,
    closedPages: [],
    pageAddress: '10.0.0.1',
    reads: 0,
  };
  const open = (all) => all.filter(([from, to]) => from <= time.ms && time.ms < to);
  const row = () => ({
    ...{ backend: 'web', name: 'a', address: { host: '10.0.1.1', port: 8080 }, status: 'UP' },
    ...{ weight: service.isServing ? 1 : 0, check: 'L7OK', agent: 'CHECKED' },
    ...{ requests: open(world.requests).length, connections: open(world.requests).length },
    total: world.requests.filter(([from]) => from <= time.ms).length,
    ...world.row,
  });
  const service = new BalancedService({
    served: { host: '127.0.0.1', port: 8080 },
    agentCheck: { port: 2382 },
    ...{ hasDrainCommand: false, drainMs: 10 * minuteMs, isDrained: false },
    notes: { has: () => false, keep: async () => {} },
    ...{ log: () => {}, onChange: () => {} },
    dependencies: {
      time,
      addresses: () => ['127.0.0.1', '10.0.1.1'],
      resolve: async (name) =>
        name === 'lb' ? assert.fail('the resolver fails') : name === 'gone' ? [] : [name],
      containerConnections: async () => [],
      connections: async () =>
        open([...world.connections, ...world.requests]).map((times) => {
          return { id: String(times), from: '10.0.0.1', port: 8080 };
        }),
      read: async (page) => {
        world.reads++;
        if (world.isAway || world.closedPages.includes(page))
          return { kind: 'unreadable', why: 'cannot read the page' };
        const others = world.rowsOfPage[page] ?? world.otherRows;
        return { kind: 'read', from: world.pageAddress, rows: [row(), ...others] };
      },
    },
    ...options,
  });
  return { world, service, row };
}

function hostWithPage(options = {}) {
  const host = hostWith(options);
  host.service.setPages(['http://10.0.0.1:8404/'], 'web-1');
  return host;
}

const byCommand = () => hostWith({ agentCheck: undefined, hasDrainCommand: true });

for (const [how, start] of Object.entries({ 'a page': hostWithPage, 'a command': byCommand })) {
  describe(`a drain with ${how}`, () => {
    test('waits for the last request', async () => {
      const { world, service } = start();
      world.requests.push([0, 50_000]);
      assert.deepEqual(await service.drain(signal, onWait), done);
      assert.deepEqual([world.time.ms, service.isServing], [50_000, false]);
    });

    test('gives up on an endless stream, which then does not prevent the reboot', async () => {
      const { world, service } = start();
      world.requests.push(always);
      assert.deepEqual(await service.drain(signal, onWait), done);
      assert.equal(Math.floor(world.time.ms / minuteMs), 10);
      assert.equal(await service.obstacle(signal), undefined);
    });

    test('fails if a download has begun meanwhile, and outlasts the deadline', async () => {
      const { world, service } = start();
      world.requests.push(always, [minuteMs, 20 * minuteMs]);
      assert.match((await service.drain(signal, onWait)).why, /^the host is still in use .*: 1 /);
    });

    test('is followed by no reboot during a later download, but during a short request', async () => {
      const { world, service } = start();
      await service.drain(signal, onWait);
      world.requests.push([world.time.ms, world.time.ms + 500]);
      assert.equal(await service.obstacle(signal), undefined);
      world.requests.push([world.time.ms, world.time.ms + minuteMs]);
      assert.equal((await service.obstacle(signal))?.cause, 'in-use');
    });

    test('ends with its signal, and is not done then', async () => {
      const { world, service } = start();
      const canceled = new AbortController();
      world.requests.push(always);
      world.time.onPause = () => world.time.ms >= 5_000 && canceled.abort();
      assert.equal((await service.drain(canceled.signal, onWait)).isDone, false);
      assert.deepEqual([await service.undrain(signal), service.isServing], [done, true]);
      assert.equal(world.time.ms, 5_000);
    });
  });
}

describe('a host with a stats page', () => {
  const rows = [
    [{ status: 'UP' }, 'up'],
    [{ status: 'UP 1/3' }, 'up'],
    [{ status: 'no check' }, 'up'],
    [{ status: 'UP', weight: 0 }, 'left out', 'web/a with weight 0'],
    [{ status: 'MAINT' }, 'left out', 'web/a in MAINT'],
    [{ status: 'MAINT(via)' }, 'left out', 'web/a in MAINT'],
    [{ status: 'DRAIN (agent)' }, 'left out', 'web/a in DRAIN'],
    [{ status: 'NOLB' }, 'left out', 'web/a in NOLB'],
    [{ status: 'DOWN', check: 'L7TOUT' }, 'failing', 'web/a DOWN (L7TOUT)'],
    [{ status: 'DOWN 1/2' }, 'failing', 'web/a DOWN (L7OK)'],
  ];
  for (const [row, expected, text] of rows) {
    test(`is ${expected} with the row ${JSON.stringify(row)}`, async () => {
      const { world, service } = hostWithPage();
      world.row = row;
      const { why } = await service.rotation(signal, true);
      assert.equal(why, text && `HAProxy at 10.0.0.1:8404 shows ${text}`);
      assert.equal((await service.check(context)).isHealthy, expected !== 'failing');
      const { isHeld = false } = await service.rotation(signal, true);
      assert.equal(isHeld, / in (MAINT|DRAIN)$/.test(text));
    });
  }

  for (const [what, change, why] of [
    [
      'has no row',
      { row: { address: { host: '10.0.1.2', port: 8080 } } },
      /no server matching the/,
    ],
    ['shows no addresses', { row: { address: undefined } }, /stats show-legends/],
    ['does not answer', { isAway: true }, /cannot read/],
  ]) {
    test(`is not up, does not reboot, and blames nothing if the stats page ${what}`, async () => {
      const { world, service } = hostWithPage();
      Object.assign(world, change);
      assert.match((await service.rotation(signal, true)).why, why);
      assert.match((await service.obstacle(signal)).why, why);
      assert.equal((await service.check(context)).isHealthy, true);
    });
  }

  test('needs another group if it only runs the HAProxy', async () => {
    for (const [options, advice] of [
      [{ served: undefined }, /runs that HAProxy, so move it to a group without --balancer$/],
      [{}, /add it to the HAProxy configuration$/],
    ]) {
      const { world, service } = hostWithPage(options);
      world.pageAddress = '10.0.1.1';
      world.row = { address: { host: '10.0.1.2', port: 8080 } };
      assert.match((await service.rotation(signal, true)).why, advice);
    }
  });

  test('is found by its name if no row has its address', async () => {
    const { world, service } = hostWithPage();
    world.row = { name: 'WEB-1.example.com', address: { host: '192.0.2.7', port: 80 } };
    assert.equal((await service.rotation(signal, true)).isHealthy, true);
  });

  test('is not found by the loopback address of another machine', async () => {
    const { world, service } = hostWithPage();
    world.row = { address: { host: '127.0.0.1', port: 8080 } };
    assert.equal((await service.rotation(signal, true)).isHealthy, false);
  });

  test('needs each of its backends to serve, and to health-check the agent', async () => {
    const { world, service, row } = hostWithPage();
    const api = { ...row(), backend: 'api', address: { host: '10.0.1.1', port: 9000 } };
    const peer = { ...api, name: 'b', address: { host: '10.0.1.2', port: 9000 } };
    world.otherRows = [{ ...api, status: 'MAINT', agent: '' }, peer];
    assert.match((await service.rotation(signal, true)).why, /shows api\/a in MAINT$/);
    assert.match((await service.obstacle(signal)).why, /has no agent check for api\/a/);
    world.otherRows = [api, peer];
    assert.match((await service.drain(signal, onWait)).why, /is still sending requests to api\/a$/);
  });

  for (const standby of [{ status: 'MAINT', agent: '' }, { status: 'DRAIN' }, { weight: 0 }]) {
    test(`is judged by its serving row if its other row has ${JSON.stringify(standby)}`, async () => {
      const { world, service, row } = hostWithPage();
      const green = { ...row(), name: 'a.green', address: { host: '10.0.1.1', port: 8081 } };
      world.otherRows = [
        { ...green, ...standby },
        { ...row(), name: 'b', address: undefined },
      ];
      for (const [status, expected] of [
        ['DOWN', [false, false]],
        ['MAINT', [false, true]],
        ['UP', [true, false]],
      ]) {
        world.row = { status };
        const { isHealthy, isHeld = false } = await service.rotation(signal, true);
        assert.deepEqual([isHealthy, isHeld], expected, status);
      }
      assert.equal(await service.obstacle(signal), undefined);
      assert.deepEqual(await service.drain(signal, onWait), done);
      await service.undrain(signal);
      world.otherRows[0] = { ...green, status: 'DOWN' };
      assert.match((await service.rotation(signal, true)).why, /web\/a.green DOWN/);
    });
  }

  test('is the last server of a backend, unless it has always been alone', async () => {
    const { world, service, row } = hostWithPage();
    const other = { ...row(), name: 'b', address: { host: '10.0.1.2', port: 8080 } };
    for (const rows of [
      [
        { ...other, status: 'MAINT' },
        { ...other, name: 'sorry', address: undefined, isBackup: true },
      ],
      [{ ...other, status: 'DOWN' }],
      [{ ...other, status: 'UP 2/3' }],
    ]) {
      world.otherRows = rows;
      assert.deepEqual((await service.backends([], signal))[0], backend('web', 0));
    }
    world.otherRows = [];
    assert.deepEqual(await service.backends([], signal), []);
  });

  test('counts a backup only beside a single active host', async () => {
    const { world, service, row } = hostWithPage();
    world.otherRows = [{ ...row(), name: 'b', address: undefined, isBackup: true }];
    assert.deepEqual(await service.backends([], signal), [backend('web', 1)]);
    world.otherRows.push({ ...row(), name: 'c', address: undefined });
    assert.deepEqual(await service.backends([], signal), [backend('web', 1)]);
    world.row = { isBackup: true };
    assert.deepEqual(await service.backends([], signal), [backend('web', 2)]);
  });

  for (const change of [{ agent: '', requests: 1 }, { agent: 'L4CON' }, { status: 'MAINT' }]) {
    test(`is not delayed by a backend that it has to itself, with ${JSON.stringify(change)}`, async () => {
      const { world, service, row } = hostWithPage();
      const admin = { ...row(), backend: 'admin', ...change };
      world.otherRows = [admin, { ...row(), name: 'b', address: undefined }];
      assert.deepEqual(await service.backends([], signal), [backend('web', 1)]);
      assert.deepEqual(await service.rotation(signal, true), { isHealthy: true });
      assert.equal(await service.obstacle(signal), undefined);
      assert.deepEqual([await service.drain(signal, onWait), world.time.ms], [done, 0]);
    });
  }

  test('counts the other hosts also while it is drained, by the URL and by the address that answers', async () => {
    const { world, service, row } = hostWith();
    world.otherRows = [{ ...row(), name: 'b', address: undefined }];
    service.setPages(['http://lb.example:8404/'], 'web-1');
    await service.drain(signal, onWait);
    assert.deepEqual(await service.backends([], signal), [
      { name: 'web at lb.example:8404', spares: 1, isUsed: false },
      { name: 'web at 10.0.0.1:8404', spares: 1, isUsed: false },
    ]);
  });

  test('counts the other hosts of each backend', async () => {
    const { world, service, row } = hostWithPage();
    const other = (name, backend) => ({ ...row(), name, backend, address: undefined });
    assert.deepEqual(await service.backends([], signal), []);
    const api = [{ ...row(), backend: 'api' }, other('b', 'api')];
    world.otherRows = [other('b', 'web'), other('c', 'web'), ...api];
    assert.deepEqual(await service.backends([], signal), [backend('web', 2), backend('api', 1)]);
    const ofPort = (port) => ({ ...other(`b${port}`, 'web'), address: { host: '10.0.1.2', port } });
    world.otherRows = [ofPort(1), ofPort(2)];
    assert.deepEqual(await service.backends([], signal), [backend('web', 1)]);
  });

  for (const [how, start] of Object.entries({
    'no page': hostWith,
    'a command': byCommand,
    'a page of its own': hostWithPage,
  })) {
    test(`with ${how}, finds the last server of a backend on another group's stats page`, async () => {
      const { world, service, row } = start();
      const down = { ...row(), name: 'b', address: undefined, status: 'DOWN' };
      world.rowsOfPage = { 'http://10.0.0.2:8404/': [down] };
      const pages = ['http://10.0.0.1:8404/', 'http://10.0.0.2:8404/'];
      const [found] = await service.backends(pages, signal);
      assert.deepEqual(found, { ...backend('web', 0), name: 'web at 10.0.0.2:8404' });
    });
  }

  test('does not know its backends while its stats page is down, unless the outage is brief', async () => {
    const { world, service } = hostWithPage();
    world.isAway = true;
    assert.deepEqual(await service.backends([], signal), { fault: 'cannot read the page' });
    world.time.onPause = () => Object.assign(world, { isAway: false });
    assert.deepEqual(await service.backends([], signal), []);
  });

  for (const [start, source, page, isRefused] of [
    [hostWith, '10.0.0.2', 'http://10.0.0.2:8404/', true],
    [hostWith, '10.0.0.1', 'http://10.0.0.2:8404/', false],
    [hostWith, '10.0.0.1', 'http://lb:8404/', true],
    [hostWith, '10.0.0.1', 'http://gone:8404/', true],
    [hostWithPage, '10.0.0.2', 'http://10.0.0.2:8404/', true],
    [hostWithPage, '10.0.0.1', 'http://10.0.0.1:8405/', false],
    [hostWithPage, '10.0.0.1', 'http://lb:8404/', false],
  ]) {
    const own = start === hostWith ? 'no page' : 'a page';
    test(`with ${own}, checked from ${source}, ${isRefused ? 'needs' : 'does not need'} ${page} of another group`, async () => {
      const { world, service } = start({ agentCheck: undefined, healthPort: { port: 8081 } });
      service.healthPort.probeSources.add(source);
      world.closedPages = [page];
      const expected = isRefused ? { fault: 'cannot read the page' } : [];
      assert.deepEqual(await service.backends([page], signal), expected);
    });
  }

  test('leaves the pages of other groups alone if it serves no requests', async () => {
    const { world, service } = hostWith({ served: undefined, agentCheck: undefined });
    assert.deepEqual(await service.backends(['http://10.0.0.1:8404/'], signal), []);
    assert.equal(world.reads, 0);
  });

  test('does not take the requests of a sticky session for one endless request', async () => {
    const { world, service } = hostWithPage();
    for (let at = 0; at < 11 * minuteMs; at += 2_000) world.requests.push([at, at + 2_000]);
    assert.match((await service.drain(signal, onWait)).why, /in use after the drain: 1 request/);
  });

  test('does not wait for an idle connection', async () => {
    const { world, service } = hostWithPage();
    Object.assign(world, { connections: [always], row: { connections: 1 } });
    assert.deepEqual([await service.drain(signal, onWait), world.time.ms], [done, 0]);
  });

  test('waits for a download in the old HAProxy process, which no stats page shows', async () => {
    const { world, service } = hostWithPage();
    Object.assign(world, { connections: [always, [0, minuteMs]], row: { connections: 1 } });
    assert.deepEqual([await service.drain(signal, onWait), world.time.ms], [done, minuteMs]);
  });

  test('does not reboot while HAProxy has forgotten the drain', async () => {
    const { world, service } = hostWithPage();
    await service.drain(signal, onWait);
    world.row = { weight: 1 };
    assert.match((await service.obstacle(signal)).why, /1 server back in rotation in HAProxy/);
  });

  test('ends its drain if the stats page stays down, and serves again', async () => {
    const { world, service } = hostWithPage();
    world.requests.push(always);
    world.time.onPause = () => Object.assign(world, { isAway: world.time.ms > 2_000 });
    assert.equal((await service.drain(signal, onWait)).why, 'cannot read the page');
    assert.ok(world.time.ms < 10_000);
    assert.deepEqual([await service.undrain(signal), service.isServing], [done, true]);
  });

  test('reads a stats page of 1,000 servers every 50 seconds, and immediately for a decision', async () => {
    const { world, service, row } = hostWithPage();
    world.otherRows = Array(999).fill({ ...row(), address: { host: '10.0.2.1', port: 8080 } });
    for (; world.time.ms < 100_000; world.time.ms += 10_000) await service.rotation(signal, false);
    await service.rotation(signal, true);
    await service.rotation(signal, true);
    assert.equal(world.reads, 2 + 2);
  });
});

describe('a host with a health port', () => {
  /** The balancer health-checks every 30 seconds. */
  function start() {
    const health = { isHealthy: true };
    const healthPort = { port: 8081, delayMs: 150_000, checkService: async () => health };
    const { world, service } = hostWith({ agentCheck: undefined, healthPort });
    const answers = [];
    const ask = async () => answers.push((await service.healthPort.answer()).status);
    world.time.onPause = () => world.time.ms % 30_000 === 0 && !world.isAway && ask();
    const pass = async (seconds) => {
      for (let second = 0; second < seconds; second++) await world.time.pause(1_000);
    };
    return { world, service, health, answers, pass };
  }

  test('is up only when its balancers have had the delay to act on the first 200', async () => {
    const { service, pass } = start();
    await pass(30 + 149);
    assert.equal((await service.rotation(signal, true)).isReturning, true);
    await pass(1);
    assert.equal((await service.rotation(signal, true)).isHealthy, true);
  });

  test('is drained only when they have had the delay to act on the first 503', async () => {
    const { world, service, answers, pass } = start();
    await pass(181);
    assert.deepEqual(await service.drain(signal, onWait), done);
    assert.deepEqual([world.time.ms, answers.at(-1)], [210_000 + 150_000, 503]);
    await service.undrain(signal);
    await pass(30 + 149);
    assert.deepEqual(
      [(await service.rotation(signal, true)).isHealthy, answers.at(-1)],
      [false, 200],
    );
  });

  test('answers 503 while its service fails, and needs the delay again afterwards', async () => {
    const { service, health, answers, pass } = start();
    await pass(180);
    health.isHealthy = false;
    await pass(30);
    health.isHealthy = true;
    await pass(30);
    assert.deepEqual(answers.slice(-3), [200, 503, 200]);
    assert.equal((await service.rotation(signal, true)).isHealthy, false);
  });

  test('is not up, and does not reboot, if it gets no health checks', async () => {
    const { world, service, pass } = start();
    await pass(180);
    const draining = service.drain(signal, onWait);
    world.isAway = true;
    assert.match((await draining).why, /no health checks received on port 8081/);
    await service.undrain(signal);
    assert.equal((await service.obstacle(signal))?.cause, 'no-balancer');
    assert.equal((await service.rotation(signal, true)).isReturning, false);
  });
});
