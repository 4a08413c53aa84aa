/** A member that listens on 0.0.0.0 is on the network. Only then does 127.0.0.2 reach it. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Client, Maintenance, Members } from '@lockstep/client';
import { type StartOptions, startMember } from '@lockstep/server';
import { TestAuthority } from '../../../test/support/certificates.ts';
import { freePortRun } from '../../../test/support/network/ports.ts';
import { restoreBackup } from '../../src/backup/restore.ts';

const limit = { timeout: 60_000, skip: process.platform !== 'linux' && 'needs Linux' };

async function scene(t: TestContext, isSecure: boolean) {
  const root = mkdtempSync(join(tmpdir(), 'lockstep-peer-port-'));
  t.after(() => rmSync(root, { recursive: true, force: true }));
  const port = await freePortRun(3);
  const authority = new TestAuthority(t);
  const { certFile, keyFile } = authority.issue('a');
  const dataDir = join(root, 'a');
  const [ownPeer, otherPeer] = [`127.0.0.1:${port + 1}`, `127.0.0.1:${port + 2}`];
  const warnings: string[] = [];
  const warn = (_: object, sentence: string): void => void warnings.push(sentence);
  const start = (options: StartOptions = {}) =>
    startMember({
      name: 'a',
      dataDir,
      walSegmentBytes: 1024 * 1024,
      listen: `0.0.0.0:${port}`,
      log: { info: () => {}, warn, error: warn },
      ...(isSecure ? { certFile, keyFile } : {}),
      ...options,
    });
  const open = () =>
    new Client({
      endpoints: `127.0.0.1:${port}`,
      learnEndpoints: false,
      ...(isSecure ? { tls: { ca: authority.ca } } : {}),
    });
  /** Leaves a member b running, which has joined a. */
  const grow = async (): Promise<void> => {
    await using _founder = await start(isSecure ? { peerListen: `0.0.0.0:${port + 1}` } : {});
    await using client = open();
    const members = new Members(client);
    const { clusterVersions } = await new Maintenance(client).status();
    while ((await new Maintenance(client).status()).clusterVersion < clusterVersions.highest);
    await members.add({ peerAddress: otherPeer });
    const other = await startMember({
      name: 'b',
      dataDir: join(root, 'b'),
      walSegmentBytes: 1024 * 1024,
      listen: '127.0.0.1:0',
      peerListen: otherPeer,
      join: ownPeer,
    });
    t.after(() => other.close());
    while ((await members.list()).some(({ isLearner }) => isLearner));
  };
  /** Replaces the data of a by a restored backup of it. */
  const restore = async (): Promise<void> => {
    const file = join(root, 'backup.snap');
    {
      await using _member = await start();
      await using client = open();
      const chunks: Uint8Array[] = [];
      for await (const chunk of await new Maintenance(client).snapshot()) chunks.push(chunk);
      writeFileSync(file, Buffer.concat(chunks));
    }
    rmSync(dataDir, { recursive: true });
    const initialCluster = [{ name: 'a', address: ownPeer }];
    const rest = { initialClusterToken: '', segmentBytes: 1024 * 1024 };
    await restoreBackup({ file, dataDir, name: 'a', initialCluster, ...rest });
  };
  const isOnNetwork = async (): Promise<boolean> => {
    const socket = connect(port + 1, '127.0.0.2');
    return once(socket, 'connect')
      .then(
        () => true,
        () => false,
      )
      .finally(() => socket.destroy());
  };
  return { start, open, grow, restore, isOnNetwork, dataDir, otherPeer, warnings };
}

for (const [kind, isSecure] of [
  ['without TLS', false],
  ['with TLS for clients', true],
] as const) {
  test(
    `a founder ${kind} and without a peer setting does not cause a split brain`,
    limit,
    async (t) => {
      const { start, grow, dataDir } = await scene(t, isSecure);
      await grow();
      rmSync(dataDir, { recursive: true });
      const started = start().then((member) => member.close());
      await assert.rejects(started, /a has no data, and starting it would cause split brain/);
    },
  );
}

test('a restored member without a peer setting does not cause a split brain', limit, async (t) => {
  const { start, grow, restore, dataDir } = await scene(t, false);
  await grow();
  await restore();
  const started = start({ dataDir }).then((member) => member.close());
  await assert.rejects(
    started,
    /a was restored or recovered, and starting it would cause split brain/,
  );
});

for (const kind of ['new', 'restored']) {
  test(`a ${kind} single member with TLS keeps its peer port on loopback`, limit, async (t) => {
    const { start, open, restore, isOnNetwork, otherPeer, warnings } = await scene(t, true);
    if (kind === 'restored') await restore();
    await using _member = await start();
    assert.equal(await isOnNetwork(), false);
    assert.doesNotMatch(warnings.join(), /can act as a member/);
    await using client = open();
    const members = new Members(client);
    await assert.rejects(members.add({ peerAddress: otherPeer }), /Restart it with --peer-listen/);
    assert.equal((await members.list()).length, 1);
  });
}

test('a member with TLS and with peers keeps its peer port on the network', limit, async (t) => {
  const { start, open, grow, isOnNetwork, warnings } = await scene(t, true);
  await grow();
  warnings.length = 0;
  await using _member = await start();
  assert.equal(await isOnNetwork(), true);
  assert.match(warnings.join(), /the peer port 0\.0\.0\.0:\d+ can act as a member/);
  await using client = open();
  await client.put('needs', 'both');
});
