import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemberStore } from '../../../server/src/member/store.ts';
import { MemberService } from '../../../server/src/service/member-service.ts';
import { simulatedCluster } from '../cluster/simulated-cluster.ts';

test('[W-87] each member knows the request rates of the others, except of early 0.1', () => {
  const cluster = simulatedCluster(3);
  const { time, hosts } = cluster;
  const services = hosts.map(({ member }) => {
    assert.ok(member !== undefined);
    const store = new MemberStore(member);
    return new MemberService({ store, version: '0', monotonicMs: () => time.now });
  });
  const [one, two] = services;
  assert.ok(one !== undefined && two !== undefined);
  const sample = one.startRequestHistory();
  // The third member does not send its requests, as a member of early 0.1.
  two.startRequestHistory();
  time.advance(2_000);
  sample();
  for (let count = 0; count < 100; count++) two.count('kv.put', () => {});
  one.count('kv.put', () => {});
  two.count('maintenance.status', () => {});
  time.advance(10_000);
  sample();
  const last = one.requestRates().at(-1);
  const rates = last?.members.map(({ memberId, perSecond }) => [memberId, Math.round(perSecond)]);
  // The second member counts to its last ping, so its interval is up to a second longer.
  assert.deepEqual(rates, [
    [hosts[0]?.memberId, 0],
    [hosts[1]?.memberId, 9],
  ]);
});
