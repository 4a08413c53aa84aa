/** Tests that this version continues the deadlines, superseded runs and outages that a release stored. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Agent, Operator } from '@lockstep/reboot-coordinator';
import { WebhookAlerts } from '../../recipes/reboot-coordinator/src/webhooks/webhook-alerts.ts';
import { singleRun } from './data/single-run.ts';
import { rebooted } from './data/stored-fleet.ts';
import { compareAnswers, expectedOf, openMember } from './data/stored-member.ts';
import { canaryPeriodMs } from './data/stored-values.ts';
import { releasesSince } from './releases.ts';

/** Without a timeout, a test would wait forever for a missing record. */
const limit = { timeout: 20_000 };

for (const release of releasesSince('1.7.0')) {
  describe(`incidents stored by ${release}`, () => {
    test('commands print the released status, groups and history', async (t) => {
      const { member } = await openMember(t, release, 0, 'incidents');
      assert.deepEqual(await compareAnswers(member, expectedOf(release, 'incidents').answers), []);
    });

    for (const [periods, isStuck] of [
      [2, false],
      [4, true],
    ]) {
      test(`a canary is ${isStuck ? 'stuck' : 'within its deadline'} after ${periods} periods`, async (t) => {
        const { client } = await openMember(t, release, periods * canaryPeriodMs, 'incidents');
        const { hosts } = await new Operator(client, { by: 'tester' }).status();
        const { problems } = hosts.find(({ id }) => id === 'canary');
        assert.equal(
          problems.some(({ kind }) => kind === 'stuck-canary'),
          isStuck,
        );
      });
    }

    test('the run that has taken over returns its host to service', limit, async (t) => {
      const { client, signal } = await openMember(t, release, 0, 'incidents');
      const { runs, submit } = singleRun('second', 'exited');
      const host = { ...rebooted, bootId: async () => 'boot-1', version: async () => 'v1', runs };
      const id = 'superseded';
      const agent = new Agent(client, { id, group: id, host, pollMs: 100, checkEveryMs: 50 });
      assert.deepEqual(await Promise.race([submit(), agent.run(signal)]), { kind: 'done' });
    });

    test("the webhook knows the open alert of a host's outage", async (t) => {
      const { client } = await openMember(t, release, 0, 'incidents');
      const alerts = new WebhookAlerts(client, 'reboot', []);
      const { value } = (await client.range({ prefix: 'reboot.notified/' })).kvs[0];
      alerts.restore(value);
      const [{ host, covers }] = alerts.stored.open;
      assert.deepEqual([host, covers], ['down', JSON.parse(value).open[0].covers]);
    });
  });
}
