import assert from 'node:assert/strict';
import { connect, type ListenOptions, Server } from 'node:net';
import { type TestContext, test } from 'node:test';
import { freePortRun } from '../../../../test/support/network/ports.ts';
import { FakeRoot } from '../../test/support/fake-root.ts';
import { LinuxHost } from '../linux/host/linux-host.ts';
import { hasPath } from '../system/host-files.ts';
import { agentCheckPort } from './haproxy-agent-check.ts';

const facts = { id: 'web-1', group: 'web', grant: '1', reason: 'a test' };

async function hostWithCommand(t: TestContext) {
  const root = new FakeRoot(t);
  root.write('proc/sys/kernel/random/boot_id', 'boot-1');
  const host = new LinuxHost({
    root: root.path,
    serves: 'http://127.0.0.1:1/health',
    drainCommand: `touch ${root.path}/stopped`,
    rebootCommand: 'true',
  });
  await host.answerBalancers(t.signal);
  return { host, hasRunCommand: () => hasPath(root.path, '/stopped') };
}

/** Moves the agent check to a free port, and returns a function that probes it as HAProxy does. */
async function newProbe(t: TestContext): Promise<() => Promise<string>> {
  const address = { host: '127.0.0.1', port: await freePortRun(1) };
  const { listen } = Server.prototype;
  t.mock.method(Server.prototype, 'listen', function (this: Server, options: ListenOptions) {
    assert.equal(options.port, agentCheckPort);
    return listen.call(this, { ...options, ...address });
  });
  return async () => (await connect(address).toArray()).join('').trim();
}

test('after a drain command, the host waits for HAProxy only if it sends agent checks', async (t) => {
  const weight = await newProbe(t);
  const { host, hasRunCommand } = await hostWithCommand(t);
  assert.deepEqual([await weight(), await weight()], ['100%', '100%']);
  const draining = host.drain(facts, t.signal);
  while ((await weight()) !== '0%') t.signal.throwIfAborted();
  assert.equal(await hasRunCommand(), true);
  assert.deepEqual(await draining, { isDone: true });
  const undraining = host.undrain(facts, t.signal);
  while ((await weight()) !== '100%') t.signal.throwIfAborted();
  assert.deepEqual(await undraining, { isDone: true });

  // This one finds the port taken, so it gets no agent checks.
  const other = await hostWithCommand(t);
  assert.equal(await other.host.obstacle(t.signal), undefined);
  assert.deepEqual(await other.host.drain(facts, t.signal), { isDone: true });
  assert.deepEqual(await other.host.undrain(facts, t.signal), { isDone: true });
});
