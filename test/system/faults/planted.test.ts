/** Tests that the checks of a load find a single wrong outcome among the calls to real servers. */
import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import * as present from '@lockstep/client';
import { invalid } from '@lockstep/client/internal';
import { noEtcd } from '../../support/etcd/etcd-process.ts';
import { startGateways } from '../../support/gateways/gateways.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import type { Library } from './calls.ts';
import { checkRecording } from './check-recording.ts';
import { startLoad } from './load.ts';

type Put = () => ReturnType<present.Client['put']>;

const plants: readonly (readonly [
  string,
  (put: Put, client: present.Client) => ReturnType<Put>,
  RegExp,
])[] = [
  [
    'a write that is acknowledged and lost',
    async (_, client) => ({ header: (await client.range('a')).header, prevKv: undefined }),
    /^lost: .* in n\/.*has no such key/,
  ],
  [
    'a write that runs twice',
    async (put) => {
      await put();
      return put();
    },
    /^(every write has a cause|linearizability):/,
  ],
  [
    'a write that is refused and takes effect',
    async (put) => {
      await put();
      throw invalid('planted');
    },
    /^(every write has a cause|linearizability):/,
  ],
];

/** Returns a library in which the tenth put of a key that is written only once goes wrong. */
function planted(plant: (typeof plants)[number][1]): Library {
  let puts = 0;
  class Client extends present.Client {
    override put(...args: Parameters<present.Client['put']>): ReturnType<Put> {
      const put: Put = () => super.put(...args);
      return String(args[0]).startsWith('n/') && ++puts === 10 ? plant(put, this) : put();
    }
  }
  return { ...present, Client };
}

const stores = [
  ['a member', false, (t: TestContext) => startCluster(t, 1)],
  ['a gateway', noEtcd, (t: TestContext) => startGateways(t, { gateways: 1 })],
] as const;

for (const [name, skip, start] of stores) {
  describe(`the checks of a load at ${name}`, { skip }, () => {
    for (const [what, plant, found] of plants) {
      test(`find ${what}`, async (t) => {
        const load = await startLoad(t, await start(t), {
          rate: 1_000,
          libraries: [planted(plant)],
        });
        const { violations } = checkRecording(await load.finish());
        assert.match(violations[0] ?? 'nothing', found);
      });
    }
  });
}
