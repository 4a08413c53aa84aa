/** Tests that this version continues the runs and the open alerts that a release stored. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Agent, Operator } from '@lockstep/reboot-coordinator';
import { Coordinator } from '../../recipes/reboot-coordinator/src/coordinator/coordinator.ts';
import { WebhookAlerts } from '../../recipes/reboot-coordinator/src/webhooks/webhook-alerts.ts';
import { singleRun } from './data/single-run.ts';
import { inState, rebooted } from './data/stored-fleet.ts';
import { compareAnswers, expectedOf, openMember } from './data/stored-member.ts';
import { releasesSince } from './releases.ts';

/** Without a timeout, a test would wait forever for a missing record. */
const limit = { timeout: 20_000 };

async function openFleet(t, release) {
  const { member, client, signal } = await openMember(t, release, 0, 'runs');
  const operator = new Operator(client, { by: 'tester' });
  return {
    ...{ member, client, signal, operator },
    coordinate: () => void new Coordinator(client).run(signal).catch(() => {}),
    /** Restarts the agent of a host that has not rebooted, and resolves with its run's outcome. */
    outcomeOf(id, { runs, submit }, habits = {}) {
      const notRebooted = { bootId: async () => 'boot-1', version: async () => 'v1' };
      const host = { ...rebooted, ...notRebooted, ...habits, runs };
      const agent = new Agent(client, { id, group: id, host, pollMs: 100, checkEveryMs: 50 });
      return Promise.race([submit(), agent.run(signal)]);
    },
  };
}

for (const release of releasesSince('1.5.0')) {
  describe(`runs stored by ${release}`, () => {
    test('commands print the released status, groups and history', async (t) => {
      const { member } = await openFleet(t, release);
      assert.deepEqual(await compareAnswers(member, expectedOf(release, 'runs').answers), []);
    });

    test(
      'a command that has exited is verified, and the deferred reboot returns',
      limit,
      async (t) => {
        const { operator, outcomeOf } = await openFleet(t, release);
        const needsReboot = async () => ({
          needed: 'yes',
          reason: 'v2 is installed',
          target: 'v2',
        });
        const { hosts } = await operator.status();
        const { deferred } = hosts.find(({ id }) => id === 'running').request.run;
        const outcome = await outcomeOf('running', singleRun('running', 'exited'), { needsReboot });
        assert.deepEqual(outcome, { kind: 'done' });
        const { state, request } = (await operator.status()).hosts.find(
          ({ id }) => id === 'running',
        );
        assert.deepEqual([state, request.at, request.target], ['waiting', deferred.at, 'v2']);
      },
    );

    test('a fix runs in the slot of a host that a run has broken', limit, async (t) => {
      const { operator, outcomeOf } = await openFleet(t, release);
      const fix = singleRun('fix');
      const check = async () => ({
        isGreen: fix.state.stage === 'exited',
        why: 'port 443 is closed',
      });
      const { reply } = fix.runs;
      fix.runs.reply = async (id, message) => {
        await reply(id, message);
        if (message.kind === 'start') fix.state.stage = 'exited';
      };
      assert.deepEqual(await outcomeOf('broken', fix, { check }), { kind: 'done' });
      await inState(operator, 'broken', 'done');
    });

    test('a waiting hotfix is granted a slot', limit, async (t) => {
      const { operator, coordinate } = await openFleet(t, release);
      coordinate();
      await inState(operator, 'hotfix', 'granted');
    });

    test('the webhook filter is on, and knows the open alert', async (t) => {
      const { client, signal } = await openFleet(t, release);
      const filter = new WebhookAlerts(client, 'reboot', []);
      await filter.readPolicy(signal);
      filter.restore((await client.range({ prefix: 'reboot.notified/' })).kvs[0].value);
      assert.deepEqual(
        [filter.isEnabled, filter.stored.open.map(({ host }) => host)],
        [true, ['broken']],
      );
    });
  });
}
