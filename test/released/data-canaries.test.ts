/** Tests that this version acts on the evidence about updates, and the backend reports, that a release stored. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Agent, Operator } from '@lockstep/reboot-coordinator';
import { Coordinator } from '../../recipes/reboot-coordinator/src/coordinator/coordinator.ts';
import { rebooted } from './data/stored-fleet.ts';
import { compareAnswers, expectedOf, openMember } from './data/stored-member.ts';
import { canaryUpdates as updates } from './data/stored-values.ts';
import { releasesSince } from './releases.ts';

/** Without a timeout, a test would wait forever for a missing record. */
const limit = { timeout: 20_000 };

/** Twice the length of the stored canary periods. */
const twoDaysMs = 2 * 24 * 3_600_000;

const hostIn = ({ hosts }, id) => hosts.find((host) => host.id === id);

async function openFleet(t, release, laterMs = 0) {
  const { member, client, signal } = await openMember(t, release, laterMs, 'canaries');
  const operator = new Operator(client, { by: 'tester' });
  const until = async (matches) => {
    for await (const status of operator.observe({ signal })) if (matches(status)) return status;
  };
  return {
    member,
    operator,
    until,
    coordinate: () => void new Coordinator(client).run(signal).catch(() => {}),
    /** Runs a host's agent until the host's status matches, and returns that status. */
    async runUntil(id, { bootId, version, ...habits }, matches) {
      const host = {
        ...rebooted,
        ...habits,
        bootId: async () => bootId,
        version: async () => version,
      };
      const options = { id, group: id, host, pollMs: 100, checkEveryMs: 50, verifyWithinMs: 100 };
      const stop = new AbortController();
      const running = new Agent(client, options).run(AbortSignal.any([signal, stop.signal]));
      const status = await Promise.race([until((now) => matches(hostIn(now, id))), running]);
      stop.abort();
      await running;
      return hostIn(status, id);
    },
    async blamedIn(group) {
      const { kvs } = await client.range({ prefix: `reboot/failures/${group}/` });
      return kvs.map(({ value }) => {
        const { version, isNewKernel, packages = [] } = JSON.parse(value);
        return { version, isNewKernel, packages };
      });
    },
  };
}

for (const release of releasesSince('1.4.0')) {
  describe(`canary results and backend reports stored by ${release}`, () => {
    test('commands print the released status, groups and history', async (t) => {
      const { member } = await openFleet(t, release);
      assert.deepEqual(await compareAnswers(member, expectedOf(release, 'canaries').answers), []);
    });

    test('updates that a removed canary has passed still roll out', limit, async (t) => {
      const { coordinate, until } = await openFleet(t, release);
      coordinate();
      for (const id of ['kernel-follower', 'package-follower'])
        await until((status) => hostIn(status, id).state === 'granted');
    });

    test('a paused canary period resumes with the healthy time that it had', limit, async (t) => {
      const { operator, runUntil } = await openFleet(t, release, twoDaysMs);
      const before = hostIn(await operator.status(), 'paused');
      const machine = { bootId: 'boot-2', version: updates.pausedKernel };
      const isResumed = ({ running }) => running.since !== before.running.since;
      const { running, trying } = await runUntil('paused', machine, isResumed);
      const healthyMs = (await operator.status()).at - running.since;
      assert.ok(healthyMs >= before.running.pausedAt - before.running.since, `${healthyMs} ms`);
      assert.ok(healthyMs < trying.forMs, `${healthyMs} ms`);
    });

    test('removing a canary that needed a reboot to recover blames its kernel', async (t) => {
      const { operator, blamedIn } = await openFleet(t, release);
      assert.deepEqual(await blamedIn('suspect'), []);
      await operator.decommission('suspect', 'it was replaced');
      assert.deepEqual(await blamedIn('suspect'), [
        { version: updates.suspectKernel, isNewKernel: true, packages: [] },
      ]);
    });

    test('a crash after a stored kernel change blames that kernel', limit, async (t) => {
      const { runUntil, blamedIn } = await openFleet(t, release);
      const version = updates.recentKernel;
      await runUntil('updated', { bootId: 'boot-3', version }, ({ bootId }) => bootId === 'boot-3');
      assert.deepEqual(await blamedIn('updated'), [{ version, isNewKernel: true, packages: [] }]);
    });

    test('a failed boot blames the kernel package of a stored installation', limit, async (t) => {
      const { coordinate, runUntil, blamedIn } = await openFleet(t, release);
      coordinate();
      const needsReboot = async () => ({ needed: 'yes', reason: 'v6 is installed', target: 'v6' });
      const before = { bootId: 'boot-1', version: 'v1', needsReboot };
      await runUntil('unbooted', before, ({ state }) => state === 'rebooting');
      const check = async () => ({ isGreen: false, why: 'port 443 is closed' });
      const after = { bootId: 'boot-2', version: 'v6', check };
      await runUntil('unbooted', after, ({ state }) => state === 'failed');
      assert.deepEqual(await blamedIn('unbooted'), [
        { version: 'v6', isNewKernel: true, packages: [updates.kernelPackage] },
      ]);
    });

    test('a blocked kernel spares a host that already runs it', limit, async (t) => {
      const { coordinate, until } = await openFleet(t, release);
      coordinate();
      const status = await until((now) => hostIn(now, 'spared').state === 'granted');
      assert.ok(status.stoppedVersions.some(({ version }) => version === updates.blockedKernel));
    });

    test("a host that skips a blocked kernel is part of that kernel's incident", async (t) => {
      const { incidents } = await (await openFleet(t, release)).operator.status();
      const own = incidents.find(({ problems }) => problems.some((one) => one.host === 'skipping'));
      assert.equal(own?.version, updates.blockedKernel);
    });

    test('a blocked package is released once a stored retest is over', limit, async (t) => {
      const { operator, coordinate, until } = await openFleet(t, release, twoDaysMs);
      const isBlocked = ({ stoppedVersions }) =>
        stoppedVersions.some(({ version }) => version === updates.blockedPackage);
      assert.ok(isBlocked(await operator.status()));
      coordinate();
      await until((status) => !isBlocked(status));
    });

    test('stored reports hold back the last server and the last load balancer', async (t) => {
      const status = await (await openFleet(t, release)).operator.status();
      const whyNot = (id) => hostIn(status, id).whyNot.find(({ kind }) => kind === 'backend');
      assert.match(whyNot('last-server').message, /no other server .* backend web/);
      assert.match(whyNot('last-balancer').message, /the only one of the load balancers/);
    });
  });
}

for (const release of releasesSince('1.8.0')) {
  test(
    `a host waits quietly for its canary while a kernel that ${release} installed is recent`,
    limit,
    async (t) => {
      const { operator, runUntil } = await openFleet(t, release);
      const { kernelInstalledAt, installed } = hostIn(await operator.status(), 'unbooted');
      assert.ok(kernelInstalledAt <= installed.at, `${kernelInstalledAt}`);
      await operator.setGroup('unbooted', { canary: 'early' });
      const needsReboot = async () => ({ needed: 'yes', reason: 'v6 is installed', target: 'v6' });
      const machine = { bootId: 'boot-1', version: 'v1', needsReboot };
      const reasonOf = ({ whyNot = [] }) => whyNot.find(({ kind }) => kind === 'canary');
      const { message, isLasting } = reasonOf(await runUntil('unbooted', machine, reasonOf));
      assert.deepEqual(
        [message, isLasting],
        ['no host in canary group early is running v6 yet', undefined],
      );
    },
  );
}
