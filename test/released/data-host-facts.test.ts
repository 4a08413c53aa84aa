/** Tests that this version acts on what a release recorded about disks, requests and supervisors. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Agent, Operator } from '@lockstep/reboot-coordinator';
import { Coordinator } from '../../recipes/reboot-coordinator/src/coordinator/coordinator.ts';
import { inState, rebooted } from './data/stored-fleet.ts';
import { compareAnswers, expectedOf, openMember } from './data/stored-member.ts';
import { releasesSince } from './releases.ts';

/** Without a timeout, a test would wait forever for a missing record. */
const limit = { timeout: 20_000 };

for (const release of releasesSince('1.6.0')) {
  describe(`facts about hosts stored by ${release}`, () => {
    test('commands print the released status, groups and history', async (t) => {
      const { member } = await openMember(t, release, 0, 'host-facts');
      assert.deepEqual(await compareAnswers(member, expectedOf(release, 'host-facts').answers), []);
    });

    test("one host's full disk doesn't keep the update from another", limit, async (t) => {
      const { client, signal } = await openMember(t, release, 0, 'host-facts');
      // The other hosts in the group must rerun their checks before a grant.
      const host = { ...rebooted, bootId: async () => 'boot-1', version: async () => 'v1' };
      for (const id of ['full', 'supervised'])
        void new Agent(client, { id, group: 'web', host, pollMs: 100 }).run(signal).catch(() => {});
      void new Coordinator(client).run(signal).catch(() => {});
      await inState(new Operator(client, { by: 'tester' }), 'roomy', 'granted');
    });
  });
}
