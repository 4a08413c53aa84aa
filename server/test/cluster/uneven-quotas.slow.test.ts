import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Client, Maintenance, Members, NoSpaceError } from '@lockstep/client';
import { type StartOptions, startMember } from '@lockstep/server';
import { freePorts } from '../../../test/support/network/ports.ts';

const quotaBytes = 1024 * 1024;
const value = 'x'.repeat(50_000);
const limit = { timeout: 60_000 };
const follower = { electionMs: 600_000 };
const small = { ...follower, quotaBytes };

/** Returns functions for a cluster with so many founders, and with a port for one more member. */
async function scene(t: TestContext, founders: number) {
  const root = mkdtempSync(join(tmpdir(), 'lockstep-quotas-'));
  t.after(() => rmSync(root, { recursive: true, force: true }));
  const addresses = (await freePorts(founders + 1)).map((port) => `127.0.0.1:${port}`);
  const initialCluster = addresses.slice(0, -1).map((address, at) => `m${at}=${address}`);
  const start = (at: number, options: StartOptions = {}) =>
    startMember({
      name: `m${at}`,
      ...(at < founders ? { initialCluster } : { join: addresses[0] }),
      dataDir: join(root, `m${at}`),
      walSegmentBytes: 1024 * 1024,
      listen: '127.0.0.1:0',
      peerListen: addresses[at],
      ...options,
    });
  const until = async (isSo: () => Promise<boolean>) => {
    while (!(await isSo())) t.signal.throwIfAborted();
  };
  return { start, until, addresses };
}

function clientOf({ clientAddress: endpoints }: { clientAddress: string }) {
  return new Client({ endpoints, learnEndpoints: false });
}

const statusOf = (client: Client) => new Maintenance(client).status();

async function untilJoined(member: { clientAddress: string }) {
  await using client = clientOf(member);
  await client.delete('no-such-key');
}

async function putTwoQuotas(client: Client) {
  for (let count = 0; count < 42; count++) await client.put(`key/${count}`, value);
}

for (const role of ['follower', 'leader']) {
  test(
    `a ${role} that restarts with a quota below the state costs neither writes nor history`,
    limit,
    async (t) => {
      const { start, until } = await scene(t, 3);
      await using first = await start(0);
      await using other = await start(1, follower);
      await using client = clientOf(first);
      {
        await using _large = await start(2, follower);
        await untilJoined(other);
        for (let count = 0; count < 42; count++) await client.put('one', value);
      }
      await using smallest = await start(2, role === 'leader' ? { quotaBytes } : small);
      await using own = clientOf(smallest);
      await untilJoined(smallest);
      if (role === 'leader')
        await new Maintenance(client).moveLeader((await statusOf(own)).header.memberId);
      await until(async () =>
        /exceeds this member's quota of 1\.0 MiB/.test((await statusOf(own)).errors.join()),
      );
      await putTwoQuotas(own);
      const { compactRevision, alarms } = await statusOf(own);
      assert.deepEqual({ compactRevision, alarms }, { compactRevision: 0, alarms: [] });
    },
  );
}

test('a large leader accepts no more keys than a majority can hold', limit, async (t) => {
  const { start, until } = await scene(t, 3);
  await using leader = await start(0);
  await using other = await start(1, small);
  await using smallest = await start(2, small);
  await untilJoined(other);
  await using client = clientOf(leader);
  await until(async () => (await statusOf(client)).quotaBytes === quotaBytes);

  await assert.rejects(putTwoQuotas(client), NoSpaceError);
  await until(async () => (await statusOf(client)).alarms.length > 0);
  const { stateBytes, errors } = await statusOf(client);
  assert(stateBytes < quotaBytes + 2 * value.length);
  assert.match(
    errors.join('\n'),
    /nospace alarm on member (m[12])\n.* 1\.0 MiB quota on member \1/,
  );

  await smallest[Symbol.asyncDispose]();
  await until(async () => /not connected to m2/.test((await statusOf(client)).errors.join()));
  await assert.rejects(client.put('one', value), NoSpaceError, 'the member may come back');

  await using _larger = await start(2, follower);
  await until(async () => (await statusOf(client)).alarms.length === 0);
  await putTwoQuotas(client);
});

test('a new member with too small a quota costs neither writes nor history', limit, async (t) => {
  const { start, until, addresses } = await scene(t, 1);
  await using leader = await start(0);
  await using client = clientOf(leader);
  const members = new Members(client);
  await putTwoQuotas(client);
  const { member } = await members.add({ peerAddress: addresses[1] });
  {
    await using learner = await start(1, small);
    await untilJoined(learner);
    await client.put('key/0', value);
    await assert.rejects(members.promote(member.memberId), { code: 'learner_not_ready' });
    assert.match(
      (await statusOf(client)).errors.join(),
      /m1 cannot be promoted from learner.* 1\.0 MiB/,
    );
  }
  await using larger = await start(1, follower);
  await using reader = clientOf(larger);
  await until(async () => !(await statusOf(reader)).isLearner);
  assert.equal((await statusOf(client)).compactRevision, 0);
});

test(
  'history stays within the quotas of a majority, also while one of them is down',
  limit,
  async (t) => {
    const { start, until } = await scene(t, 3);
    await using leader = await start(0);
    await using other = await start(1, small);
    await using client = clientOf(leader);
    {
      await using _smallest = await start(2, small);
      await untilJoined(other);
      await until(async () => (await statusOf(client)).quotaBytes === quotaBytes);
    }
    for (let count = 0; count < 40; count++) {
      await client.put('one', value);
      await until(async () => (await statusOf(client)).stateBytes < 0.8 * quotaBytes);
    }
    const { alarms, errors } = await statusOf(client);
    assert.deepEqual(alarms, []);
    assert.match(errors.join(), /history was compacted early because m1, m2 ran low on quota/);
  },
);
