import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { freePorts } from '../../../../test/support/network/ports.ts';
import { onLinux } from '../../../../test/support/processes/on-linux.ts';
import { virtualTime } from '../../test/support/virtual-time.ts';
import { BalancedService } from './balanced-service.ts';

const { signal } = new AbortController();
const context = { env: {}, timeoutMs: 1_000, signal };
const onWait = async () => {};

function serviceWith(notes: Set<string>, options) {
  return new BalancedService({
    served: { host: '127.0.0.1', port: 8080 },
    healthPort: { port: 8081, delayMs: 1_000, checkService: async () => ({ isHealthy: true }) },
    ...{ drainMs: 1_000, log: () => {}, onChange: () => {} },
    notes: {
      has: (name) => notes.has(name),
      keep: async (name, is) => void (is ? notes.add(name) : notes.delete(name)),
    },
    ...options,
  });
}

/** An idle host whose load balancer probes it at `address`. */
function hostListeningAt(listening: string[]) {
  const [notes, time] = [new Set<string>(), virtualTime()];
  const host = { listening, address: '10.0.1.1', service: boot(false), boot, pass, probe };
  function boot(isDrained: boolean) {
    const dependencies = {
      time,
      addresses: () => ['127.0.0.1', host.address],
      accepts: async (address) => host.listening.includes(address),
      connections: async () => [],
      containerConnections: async () => [],
    };
    return serviceWith(notes, { isDrained, dependencies });
  }
  async function probe() {
    host.service.healthPort.probedAddresses.add(host.address);
    return (await host.service.healthPort.answer()).status;
  }
  async function pass(seconds: number) {
    for (let second = 0; second < seconds; second++) await time.pause(1_000);
  }
  time.onPause = probe;
  return host;
}

const everywhere = ['127.0.0.1', '10.0.1.1'];

for (const reboots of [true, false]) {
  for (const [what, before, after, passes] of [
    ['moves the service to loopback', everywhere, ['127.0.0.1'], false],
    ['leaves the service where it was', everywhere, everywhere, true],
    ['leaves the service on loopback', ['127.0.0.1'], ['127.0.0.1'], true],
  ]) {
    test(`an update ${reboots ? 'with' : 'without'} a reboot ${passes ? 'passes' : 'fails'} if it ${what}`, async () => {
      const host = hostListeningAt(before);
      await host.pass(3);
      assert.deepEqual(await host.service.drain(signal, onWait), { isDone: true });
      host.listening = after;
      if (reboots) host.service = host.boot(true);
      assert.equal((await host.service.check(context)).isHealthy, passes);
      await host.service.undrain(signal);
      await host.pass(3);
      assert.equal(await host.probe(), passes ? 200 : 503);
      assert.equal((await host.service.rotation(signal, true)).isHealthy, passes);
      assert.equal((await host.service.check(context)).isHealthy, passes);
    });
  }
}

test('a host may come back with another address', async () => {
  const host = hostListeningAt(everywhere);
  await host.pass(3);
  await host.service.drain(signal, onWait);
  Object.assign(host, { address: '10.0.1.9', listening: ['10.0.1.9'], service: host.boot(true) });
  assert.equal((await host.service.check(context)).isHealthy, true);
});

test('the service may move once the host is back in rotation', async () => {
  const host = hostListeningAt(everywhere);
  await host.pass(3);
  await host.service.drain(signal, onWait);
  await host.service.undrain(signal);
  await host.pass(3);
  await host.service.rotation(signal, true);
  host.listening = ['127.0.0.1'];
  await host.pass(3);
  assert.deepEqual(
    [await host.probe(), (await host.service.check(context)).isHealthy],
    [200, true],
  );
});

test(
  'the address is the one at which a real health check arrives',
  onLinux('127.0.0.2'),
  async (t) => {
    const [port, healthPort] = await freePorts(2);
    const checkService = async () => ({ isHealthy: true });
    const service = serviceWith(new Set(), {
      served: { host: '127.0.0.1', port },
      healthPort: { port: healthPort, delayMs: 1, checkService },
    });
    await service.healthPort.listen(t.signal);
    const application = createServer().listen({ host: '127.0.0.2', port, signal: t.signal });
    await once(application, 'listening');
    await fetch(`http://127.0.0.2:${healthPort}/`);
    const canceled = new AbortController();
    await service.drain(canceled.signal, async () => canceled.abort());
    assert.equal((await service.check(context)).isHealthy, true);
    await once(application.close(), 'close');
    assert.match(
      (await service.check(context)).why,
      /no longer accepts connections at 127\.0\.0\.2:/,
    );
  },
);
