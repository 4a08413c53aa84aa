import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { noEtcd as skip } from '../../support/etcd/etcd-process.ts';
import { GrpcClient } from '../../support/etcd/grpc-client.ts';
import { AllowList } from './comparison/allowed.ts';
import { Reach } from './comparison/reach.ts';
import { report } from './comparison/report.ts';
import { runFresh, runSeed } from './comparison/run-seed.ts';
import { type RunningServer, startBoth } from './comparison/servers.ts';
import { nameOf, services } from './compatibility/document.ts';
import { exceptions } from './compatibility/table.ts';

/** These seeds together cover everything in {@link requiredReach}. */
const seeds = [1, 3, 5, 16];
const calls = 250;

/** A call without a response after this time is waiting, so the method exists. */
const waitMs = 2_000;
const unimplemented = 12;

describe('Lockstep and etcd with the same gRPC messages', { skip }, () => {
  let etcd: RunningServer;
  let lockstep: RunningServer;

  before(async () => {
    [etcd, lockstep] = await startBoth();
  });
  after(() => Promise.all([etcd?.stop(), lockstep?.stop()]));

  test('new servers give equal responses', async () => {
    const options = { reach: new Reach(), allowed: new AllowList() };
    const result = await runFresh([etcd.api, lockstep.api], options);
    if (result.found.length > 0) assert.fail(report(result, 'new servers'));
  });

  test('responses, status codes, error texts and watches are equal, except for the allowed differences', async (t) => {
    const [reach, allowed] = [new Reach(), new AllowList()];
    for (const seed of seeds) {
      const options = { seed, calls, reach, allowed };
      const result = await runSeed([etcd.api, lockstep.api], options);
      if (result.found.length > 0) {
        assert.fail(report(result, `seed ${seed}`, `--seed ${seed} --calls ${calls}`));
      }
    }
    for (const line of `${reach.table()}\n${allowed.table()}`.split('\n')) t.diagnostic(line);
    assert.deepEqual(reach.missing, []);
  });

  test('the compatibility table lists every missing method', async () => {
    const client = new GrpcClient(lockstep.address);
    const wrong: string[] = [];
    for (const method of services.flatMap(({ methods }) => methods)) {
      const call = client.open(method, () => {});
      call.send({});
      call.end();
      const waits = new Promise((resolve) => setTimeout(resolve, waitMs, { code: 0 }).unref());
      const ended = (await Promise.race([call.done, waits])) as { readonly code: number };
      call.cancel();
      const isAbsent = ended.code === unimplemented;
      if (isAbsent !== (exceptions[nameOf(method)]?.status === 'absent')) {
        wrong.push(`${nameOf(method)} ${isAbsent ? 'is absent' : 'exists'}`);
      }
    }
    client.close();
    assert.deepEqual(wrong, []);
  });
});
