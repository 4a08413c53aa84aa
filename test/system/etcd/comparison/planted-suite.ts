import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { noEtcd as skip } from '../../../support/etcd/etcd-process.ts';
import { AllowList } from './allowed.ts';
import { plant } from './plant.ts';
import { plantedFaults } from './planted-faults.ts';
import { Reach } from './reach.ts';
import { runSeed } from './run-seed.ts';
import { type RunningServer, startBoth } from './servers.ts';

const calls = 200;
/** The comparison must find each fault within this many seeds. */
const seeds = 6;

/** Tests half of the planted faults, so that two processes can share the work. */
export function findPlanted(half: 0 | 1): void {
  describe('the comparison with etcd', { skip }, () => {
    let etcd: RunningServer;
    let lockstep: RunningServer;

    before(async () => {
      [etcd, lockstep] = await startBoth();
    });
    after(() => Promise.all([etcd?.stop(), lockstep?.stop()]));

    const ours = Object.entries(plantedFaults).filter((_, at) => at % 2 === half);
    for (const [name, fault] of ours) {
      test(`finds a planted fault: ${name}`, async (t) => {
        for (let seed = 1; seed <= seeds; seed++) {
          const [reach, allowed] = [new Reach(), new AllowList()];
          const options = { seed, calls, reach, allowed, plant: plant(fault) };
          const { found, requests } = await runSeed([etcd.api, lockstep.api], options);
          if (found.length === 0) continue;
          t.diagnostic(`seed ${seed}, request ${requests.length - 1}: ${found[0]?.path}`);
          return;
        }
        assert.fail(`not found in ${seeds} seeds`);
      });
    }
  });
}
