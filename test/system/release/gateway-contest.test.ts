import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noEtcd as skip } from '../../support/etcd/etcd-process.ts';
import { startGateways } from '../../support/gateways/gateways.ts';
import { Network } from '../../support/network/network.ts';
import { contest } from '../locks/contest.ts';

test('a mutex has one holder at a time, and no late write succeeds, while gateways, members of etcd and contenders fail', {
  skip,
}, async (t) => {
  const print = (line: string): void => t.diagnostic(line);
  const servers = await startGateways(t, { members: 3, network: new Network() });
  const result = await contest(servers, { seconds: 15, holdersMin: 21, seed: 13_077, print });
  print(JSON.stringify(result));
  assert.ok(result.overlapMs < 0, `two contenders held the mutex for ${result.overlapMs} ms`);
  assert.ok(result.acquisitions > 20, `${result.acquisitions} acquisitions`);
  assert.ok(result.losses > 0, 'no contender lost the mutex');
});
