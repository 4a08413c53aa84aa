/** Tests alerts and blame while some processes still run the latest release. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incidents } from '../../recipes/reboot-coordinator/test/support/alerts/incidents.ts';
import { Random } from '../support/random.ts';
import { eitherWay } from './contests/pairs.ts';
import { withRelease } from './with-release.ts';

await withRelease((released) => {
  const play = async (seed, options) =>
    (await incidents(seed, new Random(seed), { size: 3, ...options })).violations;

  for (const [seed, story] of [
    [7, 'a canary that keeps crashing'],
    [1, 'repeated outages'],
    [1, 'full disks'],
  ]) {
    test(`with released agents, the coordinator handles ${story}`, async () => {
      assert.deepEqual(await play(seed, { story, agents: released }), []);
    });
  }

  for (const story of ['a deploy during a slow boot', 'a failed batch with a kernel']) {
    test(`under a released coordinator, agents handle ${story}`, async () => {
      assert.deepEqual(await play(2, { story, coordinators: [released] }), []);
    });
  }

  test('open alerts are resolved after an upgrade, and after a rollback', async () => {
    for (const coordinators of eitherWay(released)) {
      const options = { story: 'an outage', size: 3, coordinators };
      const { violations, reached } = await incidents(2, new Random(2), options);
      assert.deepEqual([violations, reached['a lost load balancer']], [[], 1]);
    }
  });
});
