import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Service } from './service.ts';

const { signal } = new AbortController();
const minuteMs = 60_000;

/** A host in virtual time. Each balancer asks at its own interval, and each connection is open from one time to another. */
function hostWith(
  intervals: Record<string, number>,
  connections: (readonly [from: number, to: number])[] = [],
  isDrained = false,
  hadRequests = false,
  hadBalancer = false,
) {
  const world = { now: 0, changedAt: 0, isDrained: false, intervals, connections };
  const check = {
    setDrained(is: boolean) {
      if (is !== world.isDrained) Object.assign(world, { isDrained: is, changedAt: world.now });
    },
    ownAddresses: ['10.0.1.1', 'fd00::1'],
    get balancers() {
      return Object.keys(world.intervals);
    },
    get informed() {
      return this.balancers.filter(
        (one) => world.now >= world.changedAt + (world.intervals[one] ?? 0),
      );
    },
  };
  const service = new Service({
    port: 8080,
    announcement: { by: 'agent-check', check, port: 2382 },
    drainMs: 10 * minuteMs,
    isDrained,
    hadRequests,
    hadBalancer,
    log: () => {},
    surroundings: {
      now: () => world.now,
      pause: async (ms) => {
        world.now += ms;
      },
      connections: async () =>
        world.connections
          .filter(([from, to]) => from <= world.now && world.now < to)
          .map((times) => ({ id: String(times), from: 'a' })),
    },
  });
  return { world, service };
}

test('a drain waits for the slowest balancer, and then for the last connection', async () => {
  const { world, service } = hostWith({ a: 2_000, b: 20_000 }, [[19_000, 50_000]]);
  assert.deepEqual(await service.drain(signal), { isDone: true });
  assert.deepEqual([world.now, world.isDrained], [50_000, true]);
});

test('a drain gives up on an endless stream, which then stops no reboot', async () => {
  const { world, service } = hostWith({ a: 2_000 }, [[0, Number.POSITIVE_INFINITY]]);
  assert.deepEqual(await service.drain(signal), { isDone: true });
  assert.equal(Math.floor(world.now / minuteMs), 10);
  assert.equal(await service.obstacle(signal), undefined);
});

test('a drain fails while new requests keep arriving', async () => {
  const flow = Array.from({ length: 7_000 }, (_, at) => [at * 100, at * 100 + 200] as const);
  const result = await hostWith({ a: 2_000 }, flow).service.drain(signal);
  const why = 'port 8080 has got requests from a after the drain';
  assert.deepEqual(result, { isDone: false, why });
});

test('a download that begins after the drain stops the reboot, and a short request does not', async () => {
  const { world, service } = hostWith({ a: 2_000 });
  await service.drain(signal);
  world.connections.push([world.now, world.now + 500]);
  assert.equal(await service.obstacle(signal), undefined);
  world.connections.push([world.now, world.now + minuteMs]);
  assert.equal((await service.obstacle(signal))?.cause, 'in-use');
});

test('a host that no balancer asks is not drained, and needs no balancer to undrain', async () => {
  const { service } = hostWith({});
  assert.equal((await service.obstacle(signal))?.cause, 'no-balancer');
  assert.deepEqual(service.inRotation(), { isGreen: true });
  assert.match(
    JSON.stringify(await service.drain(signal)),
    /false.*no balancer has asked on port 2382/,
  );
  assert.deepEqual(await service.undrain(signal), { isDone: true });
});

test('a host whose balancers have stopped asking is out of rotation', () => {
  const { world, service } = hostWith({ a: 2_000 });
  assert.deepEqual(service.inRotation(), { isGreen: true });
  world.intervals = {};
  assert.match(JSON.stringify(service.inRotation()), /false.*no longer uses this server/);
});

test('a host stays out of rotation after a restart, once its balancers have had time to ask', () => {
  const { world, service } = hostWith({}, [], false, false, true);
  assert.equal(service.inRotation().isGreen, true);
  world.now = 30_000;
  assert.equal(service.inRotation().isGreen, false);
  world.intervals = { a: 2_000 };
  assert.equal(service.inRotation().isGreen, true);
});

test('a host that had requests before its installation is undrained only when it gets one again', async () => {
  const { world, service } = hostWith({ a: 2_000 }, [[1_000, 1_100]]);
  await service.drain(signal);
  service.prepareInstallation();
  assert.equal((await service.undrain(signal)).isDone, false);
  world.connections.push([world.now + 9_000, world.now + 9_100]);
  assert.deepEqual(await service.undrain(signal), { isDone: true });
});

test('after its reboot, a host stays drained, and is undrained only when a balancer has heard it', async () => {
  const { world, service } = hostWith({}, [], true);
  assert.equal(world.isDrained, true);
  assert.equal((await service.undrain(signal)).isDone, false);
  world.intervals = { a: 2_000 };
  assert.deepEqual([await service.undrain(signal), world.isDrained], [{ isDone: true }, false]);
});

test('a host that had requests before its reboot is undrained only when it gets one again', async () => {
  const [busy, quiet] = [hostWith({ a: 2_000 }, [[1_000, 1_100]]), hostWith({ a: 2_000 })];
  for (const { service } of [busy, quiet]) await service.drain(signal);
  assert.deepEqual([busy.service.hadRequests, quiet.service.hadRequests], [true, false]);
  const { world, service } = hostWith({ a: 2_000 }, [], true, true);
  assert.match(
    JSON.stringify(await service.undrain(signal)),
    /false.*HAProxy has this server down/,
  );
  world.connections.push([world.now + 9_000, world.now + 9_100]);
  assert.deepEqual(await service.undrain(signal), { isDone: true });
});

test('the port is checked at each address by which a balancer knows the host', () => {
  assert.deepEqual(hostWith({}).service.checks, ['tcp:10.0.1.1:8080', 'tcp:[fd00::1]:8080']);
});

test('an agent that is stopped during its drain puts the host back, unless the host is going down', async () => {
  for (const isShuttingDown of [false, true]) {
    const { world, service } = hostWith({ a: 2_000 }, [[0, minuteMs]]);
    await service.drain(AbortSignal.abort());
    assert.deepEqual(
      [await service.abandon(isShuttingDown), world.isDrained],
      [isShuttingDown, isShuttingDown],
    );
  }
  const { service } = hostWith({ a: 2_000 });
  await service.drain(signal);
  assert.equal(await service.abandon(false), true, 'the reboot command may have run');
});
