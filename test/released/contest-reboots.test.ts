import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { pause } from '@lockstep/client';
import { hostLines, patchReport } from '@lockstep/reboot-coordinator/description';
import { backends } from '../../recipes/reboot-coordinator/test/support/backends/backends.ts';
import {
  nearEndOfDrain,
  reasonsOf,
  startDatabases,
} from '../../recipes/reboot-coordinator/test/support/databases.ts';
import {
  type Machine,
  startFleet,
  type TestFleet,
} from '../../recipes/reboot-coordinator/test/support/fleet.ts';
import { storm } from '../../recipes/reboot-coordinator/test/support/fleet-storm.ts';
import { waitingFleet } from '../../recipes/reboot-coordinator/test/support/waiting-fleet.ts';
import { Random } from '../../server/src/core/base/random.ts';
import { cuttableClient } from '../support/contests/contenders.ts';
import { clientOf, present, type Version, versionAt } from '../support/versions.ts';
import { eitherWay } from './contests/pairs.ts';
import { releases, releasesSince } from './releases.ts';
import { withVersions } from './with-versions.ts';

const options = { group: 'web', pollMs: 1_000, ttl: 60 };
const policy = { limit: { count: 1 }, soakMs: 1_000 };

/**
 * Adds a host that needs a reboot. Its hooks record in `out` which hosts are out of service, independently of the
 * store.
 */
function addHost(fleet: TestFleet, id: string, version: Version, out: string[]): Machine {
  const machine = fleet.add(id, options, version);
  machine.habits.installed = 'v2';
  machine.habits.downMs = 2_000;
  machine.habits.drains = () => {
    out.push(id);
    return { isDone: true };
  };
  machine.habits.undrains = () => {
    out.splice(out.indexOf(id), 1);
    return { isDone: true };
  };
  return machine;
}

/** Lets the host hang while it drains, so that it stays out of service and keeps its slot. */
function keepOut({ id, habits }: Machine, out: string[]): void {
  habits.drains = () => {
    out.push(id);
    return new Promise(() => {});
  };
}

function testSlots(first: Version, second: Version): void {
  const way = `from the ${first.name} to the ${second.name} version`;

  test(`a reboot slot passes ${way} when the agent that holds it is disconnected`, async (t) => {
    const fleet = await startFleet(t, { versions: [second] });
    const client = clientOf(fleet.cluster, first);
    const operator = new first.rebootCoordinator.Operator(client, { by: 'tester' });
    await fleet.run(operator.setGroup('web', { ...policy, startWithinMs: 5_000, writeOff: 1 }));
    await fleet.run(operator.pause('fleet', 'until both wait'));
    const out: string[] = [];
    const one = addHost(fleet, 'web-1', first, out);
    await fleet.pass(3_000);
    const two = addHost(fleet, 'web-2', second, out);
    await fleet.pass(3_000);
    const { hosts } = await fleet.run(operator.status());
    assert.deepEqual(
      hosts.map(({ id, state, position }) => [id, state, position]),
      [
        ['web-1', 'waiting', 1],
        ['web-2', 'waiting', 2],
      ],
    );
    assert.deepEqual(out, [], 'a host goes out of service during a pause');
    one.cutOff(true);
    await fleet.run(operator.resume('fleet'));
    await fleet.until(() => two.running === 'v2', 30_000);
    assert.equal(one.running, 'v1', 'the disconnected host rebooted');
  });

  test(`a late grant of the ${first.name} coordinator is refused after a grant of the ${second.name} coordinator`, async (t) => {
    const fleet = await startFleet(t, { versions: [first] });
    fleet.addCoordinator(undefined, second);
    const gapMs = 10_000;
    await fleet.group('web', { ...policy, gapMs });
    const out: string[] = [];
    addHost(fleet, 'web-0', first, out);
    await fleet.inState('web-0', 'done');
    for (const id of ['web-1', 'web-2']) {
      keepOut(addHost(fleet, id, first, out), out);
      await fleet.pass(2_000);
    }
    // The disconnected coordinator decides from its last state and its clock: web-1 is next.
    const coordinator = fleet.coordinators[0];
    coordinator?.own.cutOff(true);
    await fleet.run(fleet.operator.now('web-2', 'an order'));
    await fleet.until(() => out.length > 0, gapMs);
    coordinator?.own.cutOff(false);
    await fleet.cluster.advance(3_000);
    assert.deepEqual(out, ['web-2'], 'hosts that are out of service');
  });

  test(`a slot granted by the ${first.name} FleetLock server counts towards the limit of the ${second.name} version`, async (t) => {
    const fleet = await startFleet(t, { versions: [first] });
    await fleet.group('web', policy);
    const [here, there] = [first, second].map((version) => {
      const client = clientOf(fleet.cluster, version);
      return new version.rebootCoordinator.FleetLock(client, { holdMs: 1_000 });
    });
    assert.ok(here !== undefined && there !== undefined);
    const call = (id: string) => ({ id, group: 'web', signal: new AbortController().signal });
    assert.equal((await fleet.run(here.preReboot(call('a')))).status, 200);
    assert.equal((await fleet.run(there.preReboot(call('b')))).status, 423);
    const out: string[] = [];
    const agent = addHost(fleet, 'web-1', second, out);
    await fleet.pass(5_000);
    assert.deepEqual(out, [], 'a host goes out of service while a FleetLock client has the slot');
    assert.equal((await fleet.run(there.steadyState(call('a')))).status, 200);
    await fleet.until(() => agent.running === 'v2', 30_000);
  });
}

await withVersions(releases, (released) => {
  const allVersions = [present, ...released];
  for (const [first, second] of released.flatMap(eitherWay)) testSlots(first, second);

  test('a group reboots one host at a time when agents and coordinators of all versions compete', async (t) => {
    const fleet = await startFleet(t, { versions: allVersions });
    fleet.addCoordinator();
    await fleet.group('web', policy);
    const out: string[] = [];
    let most = 0;
    for (let at = 0; at < allVersions.length; at++) {
      const machine = addHost(fleet, `web-${at}`, versionAt(allVersions, at), out);
      machine.habits.goesDown = () => {
        most = Math.max(most, out.length);
        // The update also replaces the agent's version.
        machine.agentVersion = versionAt(allVersions, at + 1);
      };
    }
    await fleet.until(
      ({ hosts }) =>
        hosts.length === allVersions.length &&
        hosts.every(({ version, grant }) => version === 'v2' && grant === undefined),
    );
    assert.equal(most, 1, `${most} hosts were out of service at once`);
  });
});

await withVersions(['0.1.0'], ([early]) => {
  test('a machine with an agent of 0.1.0 is refused, and cannot be confirmed', async (t) => {
    const fleet = await startFleet(t);
    await fleet.group('web', { limit: { count: 1 } });
    const first = fleet.add('web-1', { group: 'web', credential: 'one' });
    await fleet.until(({ hosts }) => hosts[0]?.isAlive === true);
    first.remove();
    const clone = fleet.twin('web-1', { group: 'web', credential: 'two' });
    await fleet.until(({ hosts }) => hosts.some(({ refused = [] }) => refused.length === 1));
    await fleet.pass(3_600_000);
    clone.killAgent();
    clone.agentVersion = early;
    clone.startAgent();
    await fleet.until(({ hosts: [host] }) => host?.refusedAt !== host?.refused?.[0]?.at);
    await assert.rejects(
      fleet.run(fleet.operator.confirm('web-1')),
      /runs version 0\.1\.0, which does not identify its machine/,
    );
    assert.match(
      hostLines(await fleet.host('web-1'), 0).join('\n'),
      /another machine with the same ID was rejected/,
    );
    clone.killAgent();
    clone.agentVersion = undefined;
    clone.startAgent();
    await fleet.until(({ hosts: [host] }) => host?.refusedAt === host?.refused?.[0]?.at);
    await fleet.run(fleet.operator.confirm('web-1'));
  });
});

await withVersions(['1.0.0'], ([old]) => {
  test('a limit that nobody has confirmed counts as 1 for a coordinator of 1.0, too', async (t) => {
    const fleet = await startFleet(t);
    await fleet.group('web', policy);
    const machines = ['a', 'b', 'c'].map((id) => fleet.add(id, options, old));
    await fleet.pass(10_000);
    const { unknown } = patchReport(await fleet.status());
    assert.equal(unknown.length, 3, 'these agents would not report a broken source');
    await fleet.run(
      fleet.operator.setGroup('web', { limit: { count: 20 } }, { holdBackMs: 5_000 }),
    );
    await fleet.pass(10_000);
    for (const { habits } of machines) habits.installed = 'v2';
    await fleet.until(({ hosts }) =>
      hosts.every(({ version, grant }) => version === 'v2' && !grant),
    );
    assert.equal(fleet.monitor.most.get('web'), 1);
  });

  test('status names a coordinator of an earlier version, which ignores newer settings', async (t) => {
    const fleet = await waitingFleet(t);
    const client = clientOf(fleet.cluster, old);
    const over = new AbortController();
    const { signal } = over;
    const running = old.rebootCoordinator.coordinate(client, { signal, identity: 'old-1' });
    await fleet.inState('web-1', 'done', 150_000);
    assert.match(
      (await fleet.status()).warnings?.join() ?? '',
      /^the coordinator on old-1 is running an older version/,
    );
    over.abort();
    await fleet.run(running);
    await fleet.run(client.close());
  });

  test('a slot from a coordinator of 1.0 is decided again if the coordinator is upgraded during the drain', async (t) => {
    const fleet = await startFleet(t, { hostsCoordinate: true });
    await fleet.group('db', { limit: { count: 1 } });
    const coordinating = fleet.add('old', { group: 'db' }, old);
    await fleet.pass(10_000);
    const first = fleet.add('db-1', { group: 'db' });
    first.habits.drains = () => pause(fleet.cluster.clock, 120_000).then(() => ({ isDone: true }));
    first.habits.installed = 'v2';
    await fleet.inState('db-1', 'draining');
    assert.equal((await fleet.host('db-1')).grant?.needsVerdict, undefined);
    coordinating.remove();
    await fleet.pass(300_000);
    assert.equal(first.boots, 1);
  });

  test('an agent of 1.0 answers the question for its checks', async (t) => {
    const { fleet, machines } = await startDatabases(t);
    const [first, second] = machines;
    second.killAgent();
    second.agentVersion = old;
    second.startAgent();
    await nearEndOfDrain(fleet, first);
    second.failChecks('refused');
    await fleet.inState('db-1', 'waiting');
    second.failChecks(undefined);
    await fleet.inState('db-1', 'done');
    assert.match(
      (await reasonsOf(fleet, 'given back')).join(),
      /(down: db-2|db-2 is failing its checks)$/,
    );
  });
});

await withVersions(['1.1.0'], ([old]) => {
  test('a group cannot become its own canary while an agent of 1.1 runs', async (t) => {
    const fleet = await startFleet(t);
    await fleet.group('web', { limit: { count: 1 } });
    fleet.add('web-1', { group: 'web' }, old);
    await fleet.pass(5_000);
    await assert.rejects(fleet.group('web', { canary: 'web' }), /upgrade and restart web-1 first$/);
  });
});

await withVersions(releasesSince('1.1.0'), (versions) => {
  for (const [first, second] of versions.flatMap(eitherWay)) {
    test(`an agent of the ${first.name} version undrains when a coordinator of the ${second.name} version refuses after the drain`, async (t) => {
      const { fleet, machines, drained } = await startDatabases(t, {}, { versions: [first] });
      fleet.killCoordinator(0);
      fleet.addCoordinator(undefined, second);
      const [one, other] = machines;
      await nearEndOfDrain(fleet, one);
      other.failChecks('refused');
      await fleet.inState('db-1', 'waiting');
      assert.deepEqual([one.running, drained.size], ['v1', 0]);
      assert.match(
        (await reasonsOf(fleet, 'given back')).join(),
        /(down: db-2|db-2 (fails|is failing) its checks)$/,
      );
      other.failChecks(undefined);
      await fleet.inState('db-1', 'done');
    });
  }

  for (const released of versions) {
    test(`a fleet under faults keeps its rules with agents and coordinators of ${released.name} and this version`, async () => {
      const { grants } = await storm(4, new Random(4), [present, released]);
      assert.ok(grants > 0);
    });
  }
});

/** Lets a process stand for the election of the coordinator, and returns the function that ends it. */
function stand(fleet: TestFleet, version: Version): () => void {
  const [own, over] = [cuttableClient(fleet.cluster, undefined, version), new AbortController()];
  fleet.coordinators.push({ own, over });
  fleet.coordinate(version.name, version, { own, over });
  return () => over.abort();
}

async function coordinatorOf(fleet: TestFleet): Promise<string | undefined> {
  const election = new present.election.Election(fleet.client, 'reboot.coordinator');
  return (await fleet.run(election.leader()))?.identity;
}

await withVersions(releasesSince('1.1.0'), (released) => {
  const versions = [...released, present];
  const slow = { pollMs: 10_000, ttl: 60, verifyWithinMs: 20_000 };

  async function startWithoutCoordinator(t: TestContext): Promise<TestFleet> {
    const fleet = await startFleet(t, { heartbeatMs: 1_000 });
    fleet.killCoordinator(0);
    await fleet.group('early', policy);
    await fleet.group('web', policy);
    return fleet;
  }

  /** Gives v2 to an agent of each version. None may boot it before the resume. */
  async function assertObeysStop(fleet: TestFleet): Promise<void> {
    const out: string[] = [];
    let most = 0;
    const machines = versions.map((version) => addHost(fleet, version.name, version, out));
    for (const { habits } of machines) {
      habits.goesDown = () => {
        most = Math.max(most, out.length);
      };
    }
    await fleet.pass(20_000);
    await fleet.run(fleet.operator.resume({ group: 'early' }));
    await fleet.run(fleet.operator.resume('fleet'));
    for (const { id } of machines) await fleet.run(fleet.operator.now(id));
    await fleet.pass(20_000);
    assert.deepEqual([most, out], [0, []], 'a host goes down for a stopped version');
    await fleet.run(fleet.operator.resume({ version: 'v2' }));
    await fleet.until(() => machines.every(({ running }) => running === 'v2'), 120_000);
    assert.equal(most, 1, `${most} hosts were out of service at once`);
  }

  for (const version of versions) {
    test(`agents since 1.1 obey the limit and a block that arises under a coordinator of the ${version.name} version`, async (t) => {
      const fleet = await startWithoutCoordinator(t);
      await fleet.run(fleet.operator.setFleet({ breakAfter: 1 }));
      stand(fleet, version);
      const first = fleet.add('first', { group: 'early', ...slow }, version);
      first.habits.installed = 'v2';
      first.habits.comesUp = () => first.failChecks('no network');
      await fleet.inState('first', 'failed');
      await assertObeysStop(fleet);
    });
  }

  for (const version of released) {
    test(`a canary's block and the limit hold after a coordinator of the ${version.name} version has taken over`, async (t) => {
      const fleet = await startWithoutCoordinator(t);
      await fleet.group('web', { ...policy, canary: 'early' });
      // Coordinators before 1.4 yield to this version. Later ones have its priority, so they must queue behind it.
      const yields = !releasesSince('1.4.0').includes(version.name);
      if (yields) stand(fleet, version);
      await fleet.pass(5_000);
      const resign = stand(fleet, present);
      if (!yields) {
        await fleet.pass(5_000);
        stand(fleet, version);
      }
      const first = fleet.add('first', { group: 'early', ...slow });
      first.habits.installed = 'v2';
      await fleet.inState('first', 'done');
      first.failChecks('it leaks memory');
      await fleet.pass(90_000);
      assert.equal(await coordinatorOf(fleet), present.name);
      resign();
      // Only the block holds the version back now.
      first.failChecks(undefined);
      await fleet.group('web', { ...policy, canaryForMs: 1_000 });
      await fleet.pass(90_000);
      assert.equal(await coordinatorOf(fleet), version.name);
      await assertObeysStop(fleet);
    });
  }
});

await withVersions(releasesSince('1.3.0'), (released) => {
  for (const [coordinator, other] of released.flatMap(eitherWay)) {
    test(`a backend keeps serving with mixed agents and a coordinator of the ${coordinator.name} version`, async () => {
      const plan = {
        topology: 'overlapping backends',
        coordinator,
        agents: [coordinator, other],
      } as const;
      assert.deepEqual((await backends(1, new Random(1), plan)).violations, []);
    });
  }
});
