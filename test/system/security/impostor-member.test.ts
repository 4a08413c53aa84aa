import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../support/network/ports.ts';
import {
  http,
  lockstep,
  Program,
  statusOf,
  temporaryDirectory,
} from '../../support/processes/processes.ts';
import {
  MemberProcess,
  serveArguments,
  startCluster,
} from '../../support/processes/real-cluster.ts';

/** Checks that each member accepts a write and returns it. */
async function assertWhole(members: readonly MemberProcess[], value: string): Promise<void> {
  for (const { address } of members) {
    const written = await http(address, '/v1/kv/whole', { method: 'PUT', body: value });
    assert.equal(written.status, 200, written.body);
    assert.equal((await http(address, '/v1/kv/whole')).body, value);
  }
}

test('a process with the identity of another member is refused, and the cluster is unaffected', async (t) => {
  const cluster = await startCluster(t, 3);
  const [a, b, c] = cluster.members;
  assert(a !== undefined && b !== undefined && c !== undefined);
  await assertWhole(cluster.members, 'first');
  const [clientPort, peerPort] = await freePorts(2);
  const clientAddress = `127.0.0.1:${clientPort}`;
  const peerAddress = `127.0.0.1:${peerPort}`;

  await t.test(
    'a second member with the same name exits, and the first keeps running',
    async () => {
      const dataDir = join(temporaryDirectory(), 'again');
      const second = { ...c.plan, clientAddress, peerAddress, dataDir };
      const args = [...serveArguments(second), '--peer-advertise', c.plan.peerAddress];
      const { code, stderr } = await lockstep(args);
      assert.equal(code, 1, stderr);
      assert.match(stderr, /the ID of member c is bound to a different data directory/);
      assert.match(stderr, /Restore the old directory/);
      await assertWhole(cluster.members, 'second');

      const twice = `${c.plan.initialCluster},c=${peerAddress}`;
      const doubled = await lockstep([...serveArguments({ ...c.plan, initialCluster: twice })]);
      assert.equal(doubled.code, 1);
      assert.match(doubled.stderr, /--initial-cluster lists "c" more than once/);
    },
  );

  await t.test('a member with another --initial-cluster exits and shows both lists', async () => {
    await c.stop();
    const other = c.plan.initialCluster.replace(`b=${b.plan.peerAddress}`, `d=${peerAddress}`);
    const dataDir = join(temporaryDirectory(), 'other');
    const { code, stderr } = await lockstep(
      serveArguments({ ...c.plan, initialCluster: other, dataDir }),
    );
    assert.equal(code, 1, stderr);
    assert.match(stderr, /belong to different clusters/);
    for (const list of [other, c.plan.initialCluster]) {
      assert(stderr.includes(list.split(',').sort().join()), stderr);
    }

    // An existing data directory takes precedence over the flag.
    const mistaken = new MemberProcess({ ...c.plan, initialCluster: other });
    t.after(() => mistaken.kill());
    mistaken.start();
    await mistaken.ready();
    await assertWhole([a, b, mistaken], 'third');
    assert.equal((await mistaken.stop()).code, 0);
    c.start();
    await c.ready();
  });

  await t.test(
    'a member with an empty disk and an old id exits and suggests a next step',
    async () => {
      await c.kill();
      rmSync(c.plan.dataDir, { recursive: true });
      c.start();
      assert.deepEqual(await c.program.ended(), { code: 1, signal: null }, c.describe());
      assert.match(c.program.stderr, /A member that lost its disk cannot rejoin with its old ID/);
      assert.match(c.program.stderr, /Restore the old directory/);
      await assertWhole([a, b], 'fourth');
      // The same must happen with the directory that the first start has created.
      c.start();
      assert.deepEqual(await c.program.ended(), { code: 1, signal: null }, c.describe());
      assert.match(c.program.stderr, /Restore the old directory/);
    },
  );

  await t.test(
    'a new member that reaches no other member does not become leader, and reports what it waits for',
    async () => {
      await a.kill();
      await b.kill();
      const program = new Program(
        serveArguments({ ...c.plan, dataDir: join(temporaryDirectory(), 'c') }),
      );
      await program.serving;
      const { errors, leaderId } = await statusOf(c.address);
      assert.equal(leaderId, null);
      assert.match(
        errors.join('\n'),
        /this member cannot vote yet and is waiting for the other members/,
      );
      program.kill('SIGTERM');
      assert.equal((await program.ended()).code, 0);
    },
  );
});
