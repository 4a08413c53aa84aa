/** Tests that this version continues with the installations, trial boots and stops that a released version stored. */
import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { Agent, type Host, type HostStatus, Operator } from '@lockstep/reboot-coordinator';
import { patchReport } from '@lockstep/reboot-coordinator/internal/description';
import { readWebhooks } from '@lockstep/reboot-coordinator/internal/node';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import { Coordinator } from '../../recipes/reboot-coordinator/src/coordinator/coordinator.ts';
import { done, inState, rebooted } from './data/stored-fleet.ts';
import { compareAnswers, endLeases, expectedOf, openMember } from './data/stored-member.ts';
import { storedPackages, webhook } from './data/stored-values.ts';
import { type Release, releasesSince } from './releases.ts';

/** Without a timeout, a test would wait forever for a missing record. */
const limit = { timeout: 20_000 };

const notRebooted = { bootId: async () => 'boot-1', version: async () => 'v1' };

async function openFleet(t: TestContext, release: Release, laterMs?: number) {
  const { member, client, signal } = await openMember(t, release, laterMs, 'updates');
  const operator = new Operator(client, { by: 'tester' });
  const coordinate = (): void => void new Coordinator(client).run(signal).catch(() => {});
  const runAgent = (id: string, habits: Partial<Host>, group = 'web'): Promise<void> => {
    const host = { ...rebooted, ...habits };
    return new Agent(client, { id, group, host, pollMs: 100, checkEveryMs: 50 }).run(signal);
  };
  const hostOf = async (id: string): Promise<HostStatus> =>
    (await operator.status()).hosts.find((host) => host.id === id) ?? assert.fail(id);
  return { member, client, operator, coordinate, runAgent, hostOf };
}

/** Returns a host that has these updates, and adds them to `installed` when it installs them. */
function withUpdates(packages: readonly string[], installed: string[] = []): Partial<Host> {
  const installer: Host['installer'] = {
    pending: async () => ({ packages: installed.length === 0 ? packages : [] }),
    install: async (facts) => {
      installed.push(...(facts.packages ?? []));
      return done;
    },
    isRunning: async () => false,
  };
  return { ...notRebooted, installer };
}

for (const release of releasesSince('1.2.0')) {
  describe(`updates stored by ${release}`, () => {
    test('commands print the released status, groups and history', async (t) => {
      const { member } = await openFleet(t, release);
      assert.deepEqual(await compareAnswers(member, expectedOf(release, 'updates').answers), []);
    });

    test('an agent finishes the installation that began before the upgrade', limit, async (t) => {
      const { operator, runAgent, hostOf } = await openFleet(t, release);
      const installed: string[] = [];
      const running = runAgent('installing', withUpdates([], installed));
      await Promise.race([inState(operator, 'installing', 'done'), running]);
      assert.deepEqual(installed, storedPackages);
      assert.deepEqual((await hostOf('installing')).installed?.packages, storedPackages);
    });

    test(
      'packages count as tested when their canary has been healthy for long enough',
      limit,
      async (t) => {
        const { operator, coordinate, runAgent } = await openFleet(t, release, 3 * 24 * 3_600_000);
        // While this host holds a slot, it tries its own package, and only tried packages may pass.
        const other = { ...withUpdates(['curl=8']), drain: () => new Promise<never>(() => {}) };
        await operator.pause({ host: 'behind-canary' });
        coordinate();
        await Promise.race([
          inState(operator, 'other', 'draining'),
          runAgent('other', other, 'own-canary'),
        ]);
        await operator.resume({ host: 'behind-canary' });
        await inState(operator, 'behind-canary', 'granted');
      },
    );

    test('a package that has failed stays stopped until it is resumed', limit, async (t) => {
      const { operator, coordinate, runAgent, hostOf } = await openFleet(t, release);
      const installed: string[] = [];
      const running = runAgent('new', withUpdates(['curl=8', 'libbad=2'], installed));
      await Promise.race([inState(operator, 'new', 'waiting'), running]);
      const { whyNot = [] } = await hostOf('new');
      assert.ok(
        whyNot.some(({ kind }) => kind === 'version_blocked'),
        JSON.stringify(whyNot),
      );
      await operator.resume({ version: 'libbad=2' });
      coordinate();
      await Promise.race([inState(operator, 'new', 'done'), running]);
      assert.deepEqual(installed, ['curl=8', 'libbad=2']);
    });

    test('an agent leaves the kernel that has failed its trial', limit, async (t) => {
      const { runAgent } = await openFleet(t, release);
      const trialBoot = {
        isOnTrial: async () => true,
        failedKernel: async () => undefined,
        obstacle: async () => undefined,
        keep: async () => assert.fail('the kernel is kept'),
      };
      await new Promise<void>((resolve, reject) => {
        const reboot = async () => {
          resolve();
          return done;
        };
        runAgent('falling-back', { trialBoot, reboot, version: async () => 'v9' }).catch(reject);
      });
    });

    test('an agent checks the services that ran before the reboot', limit, async (t) => {
      const { operator, runAgent } = await openFleet(t, release);
      const checked = new Set<string>();
      const running = runAgent('with-services', {
        checkServices: async (names) => {
          for (const name of names) checked.add(name);
          return { isGreen: true };
        },
      });
      await Promise.race([inState(operator, 'with-services', 'done'), running]);
      assert.deepEqual([...checked], ['nginx.service']);
    });

    test('a stored crash counts together with the next one', limit, async (t) => {
      const { client, operator, coordinate, runAgent } = await openFleet(t, release);
      await endLeases(client);
      await operator.setFleet({ breakAfter: 2 });
      coordinate();
      const running = runAgent('crashed', { bootId: async () => 'boot-4' }, 'crashing');
      const isStopped = async (): Promise<void> => {
        for await (const { stoppedVersions = [] } of operator.observe({ signal: t.signal })) {
          if (stoppedVersions.some(({ version }) => version === 'v2')) return;
        }
      };
      await Promise.race([isStopped(), running]);
    });

    test('the report of patches names an older kernel, half-installed packages and a clone', async (t) => {
      const { operator } = await openFleet(t, release);
      const { outdated = [], unknown, faults } = patchReport(await operator.reader.status());
      assert.deepEqual(
        outdated.map(({ id }) => id),
        ['outdated'],
      );
      assert.match(
        unknown.find(({ id }) => id === 'obstructed')?.why ?? '',
        /dpkg was interrupted/,
      );
      assert.match(faults.join(), /clone\.example/);
    });

    test('the fleet keeps its webhooks', async (t) => {
      const { client } = await openFleet(t, release);
      const { urls } = await readWebhooks(client, new FleetKeys('reboot'), {});
      assert.deepEqual(urls, [webhook]);
    });
  });
}
