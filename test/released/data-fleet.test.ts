/** Tests that the reboot coordinator of this version continues with a fleet that a released version stored. */
import assert from 'node:assert/strict';
import { json } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { Agent, type Host, HostRefusedError, Operator } from '@lockstep/reboot-coordinator';
import { patchReport } from '@lockstep/reboot-coordinator/internal/description';
import { Coordinator } from '../../recipes/reboot-coordinator/src/coordinator/coordinator.ts';
import { FleetLock } from '../../recipes/reboot-coordinator/src/fleetlock/fleet-lock.ts';
import { notifiedKinds } from '../../recipes/reboot-coordinator/src/policy/alerts/history-kinds.ts';
import { Notifier } from '../../recipes/reboot-coordinator/src/webhooks/notifier.ts';
import { done, inState, rebooted } from './data/stored-fleet.ts';
import { endLeases, openMember } from './data/stored-member.ts';
import { rolloutHosts, webhook } from './data/stored-values.ts';
import { startReceiver } from './data/webhook-receiver.ts';
import { releases, releasesSince } from './releases.ts';

/** All conditions of the stored policies are met. */
const checkConditions = async (): Promise<undefined> => {};

/** Without a timeout, a test would wait forever for a missing record. */
const limit = { timeout: 20_000 };

for (const release of releases) {
  describe(`data of ${release}`, () => {
    test(
      'an agent releases the slot that its host was granted before the upgrade',
      limit,
      async (t) => {
        const { client, signal } = await openMember(t, release);
        const operator = new Operator(client, { by: 'tester' });
        const checked: string[] = [];
        const check = async (extra: readonly string[]) => {
          checked.push(...extra);
          return { isGreen: true } as const;
        };
        for (const id of ['rebooting', 'verifying', 'failed']) {
          const agent = new Agent(client, { id, group: 'web', host: { ...rebooted, check } });
          const running = agent.run(signal);
          await Promise.race([inState(operator, id, 'done'), running]);
          assert.ok(checked.includes(`key:ready/${id}`), 'the stored policy names this check');
        }
      },
    );

    test(
      'an agent is refused when the stored record of its host has another credential',
      limit,
      async (t) => {
        const { client, signal } = await openMember(t, release);
        const options = {
          id: 'paused',
          group: 'batch',
          host: { ...rebooted, bootId: async () => 'boot-1' },
        };
        const agent = new Agent(client, { ...options, credential: 'another hash' });
        await assert.rejects(agent.run(signal), HostRefusedError);
      },
    );

    test(
      'a FleetLock client is granted a stored slot when the holder releases it',
      limit,
      async (t) => {
        const { client, signal } = await openMember(t, release);
        const operator = new Operator(client, { by: 'tester' });
        await operator.resume('fleet');
        const coordinating = new Coordinator(client, { checkConditions }).run(signal);
        coordinating.catch(() => {});
        const fleetLock = new FleetLock(client, { holdMs: 5_000 });
        const call = (id: string) => ({ id, group: 'fleetlock', signal });
        const asking = fleetLock.preReboot(call('fleetlock-2'));
        assert.equal((await fleetLock.steadyState(call('fleetlock-1'))).status, 200);
        assert.equal((await asking).status, 200);
        const { groups } = await operator.status();
        assert.equal(groups.find(({ name }) => name === 'fleetlock')?.taken, 1);
      },
    );

    test(
      'a webhook receives all stored history events that were not sent yet',
      limit,
      async (t) => {
        const { client, signal } = await openMember(t, release);
        const operator = new Operator(client, { by: 'tester' });
        await endLeases(client);
        const rows = await operator.history({ limit: 1_000 });
        const expected = rows.filter(({ kind }) => notifiedKinds.includes(kind));
        const receiver = await startReceiver(t);
        const received: string[] = [];
        const isNotified = new Promise<void>((resolve) => {
          receiver.on('request', async (request, response) => {
            const { kind, at } = (await json(request)) as { kind: string; at: string };
            if (received.push(`${kind} ${Date.parse(at)}`) === expected.length) resolve();
            response.end();
          });
        });
        const notifier = new Notifier(client, { urls: [webhook] });
        await Promise.race([isNotified, notifier.run(signal)]);
        assert.deepEqual(
          received,
          expected.map(({ kind, at }) => `${kind} ${at}`),
        );
        assert.ok(
          notifier.counts.lost > 0,
          'the released version deleted rows before the webhook received them',
        );
      },
    );
  });
}

for (const release of releasesSince('0.1.0')) {
  describe(`rules stored by ${release}`, () => {
    test('a request to reboot outside the windows is carried out', limit, async (t) => {
      const { client, signal } = await openMember(t, release);
      const operator = new Operator(client, { by: 'tester' });
      new Coordinator(client, { checkConditions }).run(signal).catch(() => {});
      // The agent of the other host does not run, so it cannot answer.
      await operator.setGroup('closed', { writeOff: 1 });
      await operator.resume('fleet');
      await inState(operator, 'urgent', 'granted');
      const { hosts } = await operator.status();
      assert.equal(hosts.find(({ id }) => id === 'closed-1')?.state, 'waiting');
    });

    test(
      'after a month, the canary group has tested the version, pauses have ended and lost hosts are removed',
      limit,
      async (t) => {
        const { client, signal } = await openMember(t, release, 31 * 24 * 3_600_000);
        const operator = new Operator(client, { by: 'tester' });
        await operator.resume('fleet');
        new Coordinator(client, { checkConditions }).run(signal).catch(() => {});
        await inState(operator, 'late-1', 'granted');
        const { hosts, groups, versionBlocks = [] } = await operator.status();
        const ids = hosts.map(({ id }) => id);
        assert.deepEqual([ids.includes('lost'), ids.includes('leaving')], [false, false]);
        assert.equal(groups.find(({ name }) => name === 'early')?.paused, undefined);
        const isBlocked = (version: string): boolean =>
          versionBlocks.some(({ message }) => message.includes(`version ${version} `));
        assert.deepEqual([isBlocked('v4'), isBlocked('v5')], [true, false]);
      },
    );

    test(
      'a clone of a host with a slot is refused, and the host releases its slot',
      limit,
      async (t) => {
        const { client, signal } = await openMember(t, release);
        const agentOn = (hardware: string): Agent => {
          const host = { ...rebooted, machine: async () => ({ hardware }) };
          const credential = 'hash of a copied secret';
          return new Agent(client, { id: 'cloned', group: 'web', host, credential });
        };
        await assert.rejects(agentOn('board 2').run(signal), /its hardware is different/);
        const running = agentOn('board 1').run(signal);
        await Promise.race([
          inState(new Operator(client, { by: 'tester' }), 'cloned', 'done'),
          running,
        ]);
      },
    );
  });
}

for (const release of releasesSince('1.0.0')) {
  describe(`operator requests stored by ${release}`, () => {
    test('a group that was opened gets a slot outside of its windows', limit, async (t) => {
      const { client, signal } = await openMember(t, release);
      const operator = new Operator(client, { by: 'tester' });
      new Coordinator(client, { checkConditions }).run(signal).catch(() => {});
      await operator.resume('fleet');
      await inState(operator, 'opened-1', 'granted');
    });

    test('only the machine that an operator has confirmed may be the host', limit, async (t) => {
      const { client, signal } = await openMember(t, release);
      const agentWith = (credential: string): Agent =>
        new Agent(client, { id: 'reinstalled', group: 'web', host: rebooted, credential });
      await assert.rejects(agentWith('hash of the lost secret').run(signal), HostRefusedError);
      const running = agentWith('hash of the new secret').run(signal);
      const operator = new Operator(client, { by: 'tester' });
      const isConnected = async (): Promise<void> => {
        for await (const { hosts } of operator.observe({ signal })) {
          if (hosts.some(({ id, isAlive }) => id === 'reinstalled' && isAlive)) return;
        }
      };
      await Promise.race([isConnected(), running]);
    });
  });
}

for (const release of releasesSince('1.1.0')) {
  describe(`a rollout stored by ${release}`, () => {
    const [, draining, ...waiting] = rolloutHosts;

    test('the status has the state of each host, the recheck result after a drain and the unconfirmed limit', async (t) => {
      const { client } = await openMember(t, release);
      const { hosts, groups } = await new Operator(client, { by: 'tester' }).status();
      const stored = rolloutHosts.map((id) => hosts.find((host) => host.id === id));
      assert.deepEqual(
        stored.map((host) => host?.state),
        ['done', 'draining', 'waiting', 'waiting'],
      );
      const { drained, verdict } = stored[1]?.grant ?? {};
      assert.equal(drained?.isRed, false);
      assert.match(verdict?.whyNot ?? '', /^the fleet is paused by operator/);
      assert.equal(groups.find(({ name }) => name === 'rollout')?.policy?.unconfirmedCount, 20);
    });

    test(
      'the group request reboots the remaining hosts, one at a time because the limit is not confirmed',
      limit,
      async (t) => {
        const { client, signal } = await openMember(t, release);
        const operator = new Operator(client, { by: 'tester' });
        await operator.resume('fleet');
        new Coordinator(client, { checkConditions }).run(signal).catch(() => {});
        const steps: string[] = [];
        const runHost = async (id: string, boots: number): Promise<void> => {
          const down = new AbortController();
          const host: Host = {
            ...rebooted,
            bootId: async () => `boot-${boots}`,
            version: async () => 'v1',
            reboot: async () => {
              steps.push(`${id} goes down`);
              setImmediate(() => down.abort());
              return done;
            },
            undrain: async () => {
              if (boots > 1) steps.push(`${id} is back`);
              return done;
            },
          };
          const agent = new Agent(client, {
            id,
            group: 'rollout',
            host,
            pollMs: 100,
            checkEveryMs: 50,
          });
          await agent.run(AbortSignal.any([signal, down.signal]));
          if (!signal.aborted) await runHost(id, boots + 1);
        };
        const remaining = [draining, ...waiting];
        const running = rolloutHosts.map((id, at) => runHost(id, at === 0 ? 2 : 1));
        const areDone = Promise.all(remaining.map((id) => inState(operator, id, 'done')));
        await Promise.race([areDone, ...running]);
        const order = steps.filter((_, at) => at % 2 === 0).map((step) => step.split(' ')[0]);
        assert.deepEqual(order.toSorted(), remaining);
        assert.deepEqual(
          steps,
          order.flatMap((id) => [`${id} goes down`, `${id} is back`]),
        );
      },
    );

    test('the report of patches names a host that cannot tell its need, and a group that stands still', async (t) => {
      const { client } = await openMember(t, release);
      const operator = new Operator(client, { by: 'tester' });
      await operator.resume('fleet');
      const { unknown, standstills } = patchReport(await operator.reader.status());
      assert.match(unknown.find(({ id }) => id === 'unsure')?.why ?? '', /the mirror is down/);
      assert.equal(
        standstills.find(({ group }) => group === 'stuck')?.why,
        'stuck-1.example is failing its checks, so stuck-2.example is waiting',
      );
    });
  });
}
