import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Auth } from '@lockstep/client';
import { KV } from '../../../server/src/etcd/gen/rpc_pb.ts';
import { MigrationSide, migrated } from '../../../server/test/support/migration-rig.ts';
import { lockstep } from '../../support/command.ts';
import { changeCalls } from '../support/changed-calls.ts';

test('lockstep migrate names the side that denies permission, and the flag for its user', async (t) => {
  const [open, closed] = await Promise.all([MigrationSide.start(t), MigrationSide.start(t)]);
  const auth = new Auth(closed.client);
  await auth.addUser('root', 'secret');
  await auth.addUser('app', 'secret');
  await auth.grantRole('root', 'root');
  await auth.enable();
  const type = async (direction: '--from' | '--to', ...who: readonly string[]) => {
    // With --user, the CLI's own cluster has users; otherwise the etcd does.
    const [own, etcd] = who[0] === '--user' ? [closed, open] : [open, closed];
    const { exitCode, stderr } = await lockstep([
      ...['migrate', direction, etcd.proxy.address, '--endpoints', own.proxy.address],
      ...['--prefix', 'app/', '--until-caught-up', ...who],
    ]);
    assert.equal(exitCode, 1);
    return stderr;
  };
  assert.match(
    await type('--from'),
    /the source rejected the request: .*user name is empty\n {2}.* with --etcd-user NAME:PASSWORD/,
  );
  assert.match(
    await type('--to', '--etcd-user', 'app:wrong'),
    /the target rejected the request: .*\n {2}the username or password in --etcd-user is incorrect/,
  );
  assert.match(
    await type('--to', '--user', 'app:secret'),
    /the source rejected the request: .*denied\n {2}.* requires a user with read access to all keys .*: set --user/,
  );
  assert.match(
    await type('--from', '--user', 'app:secret'),
    /the target rejected the request: .*denied\n {2}.* requires a user with the root role: set --user/,
  );
});

for (const size of [1_600_000, 3_000_000]) {
  test(`a migration names the key that is too large for the target, with a value of ${size} bytes`, async (t) => {
    const [source, target] = await Promise.all([MigrationSide.start(t), MigrationSide.start(t)]);
    await source.client.put('app/large', 'x'.repeat(1_572_000));
    // Simulates an etcd that accepts larger requests.
    changeCalls(t, (call, [method, request]) => {
      const value = new Uint8Array(size);
      return call(method, method === KV.method.put ? { ...request, value } : request);
    });
    await assert.rejects(
      migrated(source, target),
      /"app\/large" is too large for the target \(its value is 1572000 bytes/,
    );
  });
}
