/** Plaintext members of 2.0 with a password are upgraded, and then move to peer TLS under writes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from '@lockstep/client';
import { releasedCommand } from '../../released/build.ts';
import { noHistory } from '../../released/history.ts';
import { TestAuthority } from '../../support/certificates.ts';
import { listsMembers } from '../../support/network/stranger.ts';
import { lockstep, until } from '../../support/processes/processes.ts';
import { MemberProcess, planMembers } from '../../support/processes/real-cluster.ts';

const auth = { name: 'root', password: 'secret' };
const command = noHistory ? undefined : await releasedCommand();

/** Writes one key after another. No write may fail, so none waits longer than a call's timeout. */
function startWriter(client) {
  const writer = { count: 0, longestMs: 0, isStopped: false, error: undefined };
  const write = async () => {
    while (!writer.isStopped) {
      const began = performance.now();
      await client.put(`k/${writer.count}`, 'v');
      writer.longestMs = Math.max(writer.longestMs, performance.now() - began);
      writer.count++;
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  };
  writer.ended = write().catch((error) => {
    writer.error = error;
  });
  return writer;
}

async function openCluster(t) {
  const plans = await planMembers(3);
  const members = [];
  const restart = async (at, flags, program) => {
    const plan = plans[at];
    if (members[at]?.isRunning) await members[at].stop();
    const listen = ['--peer-listen', plan.peerAddress.replace('127.0.0.1', '0.0.0.0')];
    const variables = { ETCD_ROOT_PASSWORD: auth.password };
    members[at] = new MemberProcess({
      ...plan,
      variables,
      flags: [...plan.flags, ...listen, ...flags],
    });
    await members[at].run(program);
  };
  t.after(() => Promise.all(members.map((member) => member.kill())));
  await Promise.all(plans.map((_, at) => restart(at, [], command)));
  await Promise.all(members.map(({ program }) => program.said(/"event":"ready"/)));
  const endpoints = plans.map(({ clientAddress }) => clientAddress);
  const ports = plans.map(({ peerAddress }) => Number(peerAddress.split(':')[1]));
  const statuses = () => Promise.all(members.map((member) => member.status()));
  return { members, restart, endpoints, ports, statuses };
}

for (const upgrade of ['all at once', 'in turn']) {
  test(`upgraded ${upgrade}, a cluster moves to peer TLS`, { skip: noHistory }, async (t) => {
    const { members, restart, endpoints, ports, statuses } = await openCluster(t);
    await using client = new Client({ endpoints, auth, callTimeoutMs: 30_000 });
    await client.put('before', 'v');
    if (upgrade === 'all at once') {
      await Promise.all(members.map((member) => member.stop()));
      await Promise.all(members.map((_, at) => restart(at, [])));
    }
    const writer = startWriter(client);
    t.after(() => {
      writer.isStopped = true;
    });
    const keepsWriting = async () => {
      const goal = writer.count + 5;
      await until('writes continue', () => writer.error ?? writer.count > goal);
      assert.ifError(writer.error);
    };
    // Writes must continue while each member is down, so the other two must be connected.
    const roll = async (flags, crashing) => {
      for (const at of [0, 1, 2]) {
        await (at === crashing ? members[at].kill() : members[at].stop());
        await keepsWriting();
        await restart(at, flags);
      }
    };
    if (upgrade === 'in turn') await roll([]);
    const exposure = async () => (await statuses()).map(({ openPeerPort }) => openPeerPort);
    assert.deepEqual(await exposure(), ['exposed', 'exposed', 'exposed']);

    const authority = new TestAuthority(t);
    const { certFile, keyFile } = authority.issue('member');
    const tls = [
      '--peer-cert-file',
      certFile,
      '--peer-key-file',
      keyFile,
      '--peer-trusted-ca-file',
      authority.caFile,
    ];
    await roll([...tls, '--peer-allow-plaintext'], 1);
    await until('status says that all connections use TLS', async () => {
      const login = ['--user', 'root:secret', '--endpoints', endpoints.join()];
      const { stderr } = await lockstep(['status', '--cluster', ...login]);
      return stderr.match(/all peer connections use TLS/g)?.length === 3;
    });
    assert.deepEqual(await exposure(), ['exposed', 'exposed', 'exposed']);
    assert.equal(await listsMembers(t, ports[0]), true);

    await roll(tls, 1);
    assert.deepEqual(await exposure(), [undefined, undefined, undefined]);
    for (const port of ports) assert.equal(await listsMembers(t, port), false);
    await keepsWriting();
    writer.isStopped = true;
    await writer.ended;
    assert.ifError(writer.error);
    assert.equal((await client.range({ prefix: 'k/' }, { limit: 1 })).count, writer.count);
    assert.equal((await client.range({ key: 'before' })).count, 1);
    t.diagnostic(`${writer.count} writes; the slowest took ${Math.round(writer.longestMs)} ms`);
  });
}
