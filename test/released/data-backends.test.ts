/** Tests that this version honors the backends and canary periods that a released version stored. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Agent, Operator } from '@lockstep/reboot-coordinator';
import { Coordinator } from '../../recipes/reboot-coordinator/src/coordinator/coordinator.ts';
import { rebooted } from './data/stored-fleet.ts';
import { compareAnswers, expectedOf, openMember } from './data/stored-member.ts';
import { statsPage, storedBackend } from './data/stored-values.ts';
import { releasesSince } from './releases.ts';

/** Without a timeout, a test would wait forever for a missing record. */
const limit = { timeout: 20_000 };

async function openFleet(t, release, laterMs = 0) {
  const { member, client, signal } = await openMember(t, release, laterMs, 'backends');
  const operator = new Operator(client, { by: 'tester' });
  /** Runs an agent and a coordinator until the fleet's status matches. */
  const runUntil = (agent, habits, matches) => {
    const options = { pollMs: 100, checkEveryMs: 50, ...agent, host: { ...rebooted, ...habits } };
    const observe = async () => {
      for await (const status of operator.observe({ signal })) if (matches(status)) return;
    };
    new Coordinator(client).run(signal).catch(() => {});
    return Promise.race([observe(), new Agent(client, options).run(signal)]);
  };
  return { member, operator, runUntil };
}

for (const release of releasesSince('1.3.0')) {
  describe(`backends and canaries stored by ${release}`, () => {
    test('commands print the released status, groups and history', async (t) => {
      const { member } = await openFleet(t, release);
      assert.deepEqual(await compareAnswers(member, expectedOf(release, 'backends').answers), []);
    });

    test('the last other server of a backend waits for a stored drain', limit, async (t) => {
      const { runUntil } = await openFleet(t, release);
      const pages = new Set();
      let isDrained = false;
      const habits = {
        version: async () => 'v1',
        needsReboot: async () => ({ needed: 'yes', reason: 'v2 is installed', target: 'v2' }),
        setBalancers: (given) => {
          for (const page of given) pages.add(page);
        },
        backends: async () => [storedBackend],
        drain: () => {
          isDrained = true;
          return new Promise(() => {});
        },
      };
      await runUntil({ id: 'other', group: 'web' }, habits, ({ hosts }) =>
        hosts.some(
          ({ id, whyNot = [] }) =>
            id === 'other' &&
            whyNot.some(({ kind, message }) => kind === 'backend' && /leaving/.test(message)),
        ),
      );
      assert.deepEqual([isDrained, [...pages]], [false, [statsPage]]);
    });

    test('a failure in a stored canary period blocks the version', limit, async (t) => {
      const { operator, runUntil } = await openFleet(t, release);
      const agent = { id: 'canary', group: 'own-canary', verifyWithinMs: 100 };
      const failing = { check: async () => ({ isGreen: false, why: 'port 443 is closed' }) };
      await runUntil(agent, failing, ({ stoppedVersions = [] }) =>
        stoppedVersions.some(({ version }) => version === 'v2'),
      );
      const { hosts } = await operator.status();
      assert.equal(hosts.find(({ id }) => id === 'follower')?.state, 'waiting');
    });

    test('a follower gets its slot once a stored canary period is over', limit, async (t) => {
      const { operator, runUntil } = await openFleet(t, release, 2 * 24 * 3_600_000);
      await runUntil({ id: 'canary', group: 'own-canary' }, {}, ({ hosts }) =>
        hosts.some(({ id, state }) => id === 'follower' && state === 'granted'),
      );
      assert.deepEqual((await operator.status()).stoppedVersions ?? [], []);
    });
  });
}
