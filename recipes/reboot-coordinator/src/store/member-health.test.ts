import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from '@lockstep/client';
import { createTestCluster } from '@lockstep/server/testing';
import { FakeMember } from '../../../../test/support/members/fake-member.ts';
import { memberFaultOf } from './member-health.ts';

test('memberFaultOf does not take one member for all that advertise its address', async (t) => {
  const member = await FakeMember.start({ memberId: '1' });
  t.after(() => member.stop());
  const client = new Client({ endpoints: [member.address] });
  t.after(() => client.close());
  member.memberAddresses = [member.address, member.address, member.address];
  assert.match(
    (await memberFaultOf(client)) ?? '',
    /^member m2 cannot be checked because another member responds at its client address/,
  );
});

test('memberFaultOf reports a member whose disk hangs, but not one whose disk is slow', async (t) => {
  const cluster = await createTestCluster();
  t.after(() => cluster.close());
  const client = cluster.client();
  const faultWith = async (latencyMs) => {
    cluster.member('b').disk.extraLatencyMs = latencyMs;
    await cluster.advance(30_000);
    return cluster.advanceUntil(memberFaultOf(client));
  };
  assert.equal(await faultWith(200), undefined);
  assert.equal(await faultWith(1e9), 'member b has a disk that is not completing writes');
});

test('memberFaultOf suggests starting or removing a member only after a minute', async (t) => {
  const cluster = await createTestCluster({ members: 3 });
  t.after(() => cluster.close());
  const client = cluster.client();
  cluster.kill(cluster.members.at(-1).name);
  const faultAfter = async (ms) => {
    await cluster.advance(ms);
    return cluster.advanceUntil(memberFaultOf(client));
  };
  assert.match(await faultAfter(5_000), /is not responding.*; if this persists, check/);
  assert.match(await faultAfter(60_000), /start it.*lockstep member remove/);
});
