/** Tests alerts and blame while some processes still run 1.6 or 1.7. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incidents } from '../../recipes/reboot-coordinator/test/support/alerts/incidents.ts';
import { Random } from '../support/random.ts';
import { present } from '../support/versions.ts';
import { withVersions } from './with-versions.ts';

await withVersions(['1.6.0'], ([released]) => {
  const play = async (seed, options) =>
    (await incidents(seed, new Random(seed), options)).violations;

  for (const [seed, what, rule] of [
    [1, 'a canary that keeps crashing', /cannot complete its period/],
    [5, 'a failed batch with a kernel', /switches to a blocked kernel/],
    [8, 'a deploy during a slow boot', /only evidence blocks/],
  ]) {
    test(`the simulation finds that 1.6 mishandles ${what}`, async () => {
      const violations = await play(seed, {
        story: what,
        agents: released,
        coordinators: [released],
      });
      assert.match(violations.join(), rule);
    });
  }

  test('a stuck canary with a 1.6 agent is reported', async () => {
    const options = { story: 'a canary that keeps crashing', size: 3, agents: released };
    assert.deepEqual(await play(7, options), []);
  });

  for (const story of ['a deploy during a slow boot', 'a failed batch with a kernel']) {
    test(`under a 1.6 coordinator, agents handle ${story}`, async () => {
      assert.deepEqual(await play(2, { story, size: 3, coordinators: [released] }), []);
    });
  }

  // 1.6 keeps most grace periods in memory, but that of a lost load balancer is in the records.
  test('open alerts are resolved after an upgrade from 1.6, and after a rollback', async () => {
    for (const coordinators of [
      [released, present],
      [present, released],
    ]) {
      const options = { story: 'an outage', size: 3, coordinators };
      const { violations, reached } = await incidents(2, new Random(2), options);
      assert.deepEqual([violations, reached['a lost load balancer']], [[], 1]);
    }
  });
});

await withVersions(['1.7.0'], ([released]) => {
  const play = async (options) => (await incidents(1, new Random(1), options)).violations.join();

  test("the simulation finds that 1.7 doesn't report a repeated outage", async () => {
    const options = { story: 'repeated outages', size: 3, coordinators: [released] };
    assert.match(await play(options), /an open alert covers every incident/);
  });

  for (const story of ['repeated outages', 'full disks']) {
    test(`with 1.7 agents, the coordinator handles ${story}`, async () => {
      assert.equal(await play({ story, size: 3, agents: released }), '');
    });
  }
});
