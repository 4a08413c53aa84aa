/** Tests that this version acts on the default canaries, mounts and patch records that a release stored. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Agent, type Host, Operator } from '@lockstep/reboot-coordinator';
import { patchReport } from '@lockstep/reboot-coordinator/internal/description';
import { WebhookAlerts } from '../../recipes/reboot-coordinator/src/webhooks/webhook-alerts.ts';
import { rebooted } from './data/stored-fleet.ts';
import {
  command,
  compareAnswers,
  endLeases,
  expectedOf,
  openMember,
} from './data/stored-member.ts';
import { holdReason, storedUnits, uninstalledPackage } from './data/stored-values.ts';
import { releasesSince } from './releases.ts';

/** Without a timeout, a test would wait forever for a missing record. */
const limit = { timeout: 20_000 };

const dayMs = 24 * 3_600_000;

for (const release of releasesSince('2.0.0')) {
  describe(`patch records stored by ${release}`, () => {
    test('commands print the released status, groups and history', async (t) => {
      const { member } = await openMember(t, release, 0, 'patching');
      assert.deepEqual(await compareAnswers(member, expectedOf(release, 'patching').answers), []);
    });

    test("the default canary's period ends when another canary is chosen", async (t) => {
      const { member, client } = await openMember(t, release, 0, 'patching');
      const policy = async () => (await new Operator(client, { by: 'tester' }).groups()).get('new');
      const before = await policy();
      assert.deepEqual([before?.isDefaultCanary, before?.canaryForMs], [true, 3_600_000]);
      const args = ['reboot', 'groups', 'set', 'new', '--canary', 'opened', '--yes'];
      assert.equal((await command(member.clientAddress, ...args)).exitCode, 0);
      const after = await policy();
      assert.deepEqual([after?.canary, after?.canaryForMs], ['opened', undefined]);
    });

    for (const [id, when] of [
      ['mounting', 'after its reboot'],
      ['mounted', 'during its canary period'],
    ] as const) {
      test(`a host's mounts are checked ${when}`, limit, async (t) => {
        const { client, signal } = await openMember(t, release, 0, 'patching');
        await endLeases(client);
        const checked = Promise.withResolvers<readonly string[]>();
        const host: Host = {
          ...rebooted,
          checkServices: async (names) => {
            checked.resolve(names);
            return { isGreen: true };
          },
        };
        const agent = new Agent(client, { id, group: id, host, pollMs: 100, checkEveryMs: 50 });
        assert.deepEqual(await Promise.race([checked.promise, agent.run(signal)]), storedUnits);
      });
    }

    test('the patch report names a hold, a missing update and stale package lists', async (t) => {
      const { client } = await openMember(t, release, 0, 'patching');
      const status = await new Operator(client, { by: 'tester' }).reader.status();
      const { outdated = [], unknown } = patchReport(status);
      assert.deepEqual(
        outdated.map(({ id }) => id),
        ['held', 'unpatched'],
      );
      assert.deepEqual(
        unknown.map(({ id, why }) => [id, why]),
        [['stale', 'it has not refreshed its package lists since its group was opened']],
      );
    });

    test('a security update stays missing since its stored time', limit, async (t) => {
      const { client, signal } = await openMember(t, release, dayMs, 'patching');
      await endLeases(client);
      const operator = new Operator(client, { by: 'tester' });
      const id = 'unpatched';
      const before = (await operator.status()).hosts.find((host) => host.id === id)?.uninstalled;
      assert.deepEqual(before?.packages, [uninstalledPackage]);
      const host: Host = {
        ...rebooted,
        bootId: async () => 'boot-1',
        version: async () => 'v1',
        needsReboot: async () => ({ needed: 'no', uninstalled: [uninstalledPackage, 'curl=8'] }),
      };
      void new Agent(client, { id, group: id, host, pollMs: 100 }).run(signal).catch(() => {});
      for await (const { hosts } of operator.observe({ signal })) {
        const issue = hosts.find((one) => one.id === id)?.unknownNeed;
        if (issue?.why.includes('curl')) return assert.equal(issue.since, before.since);
      }
      assert.fail('the agent has reported nothing');
    });

    test('the webhook does not repeat its message about a hold', async (t) => {
      const { client, signal } = await openMember(t, release, 2 * dayMs, 'patching');
      const alerts = new WebhookAlerts(client, 'reboot', []);
      const [stored] = (await client.range({ prefix: 'reboot.notified/' })).kvs;
      assert.ok(stored);
      alerts.restore(stored.value);
      alerts.isEnabled = true;
      const history = await new Operator(client, { by: 'tester' }).history({ host: 'held' });
      const message = history.find(({ reason }) => reason?.includes(holdReason));
      assert.ok(message);
      assert.equal(await alerts.accepts({ ...message, at: Date.now() }, signal), false);
      const other = { ...message, at: Date.now(), reason: 'its disk is full' };
      assert.equal(await alerts.accepts(other, signal), true);
    });
  });
}
