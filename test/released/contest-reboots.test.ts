import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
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
import { Random } from '../../server/src/core/base/random.ts';
import { cuttableClient } from '../support/contests/contenders.ts';
import { clientOf, present, type Version, versionAt } from '../support/versions.ts';
import { eitherWay } from './contests/pairs.ts';
import { withRelease } from './with-release.ts';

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

await withRelease((released) => {
  const versions = [present, released];
  const hostCount = 6;
  for (const [first, second] of eitherWay(released)) testSlots(first, second);

  test('a group reboots one host at a time when agents and coordinators of both versions compete', async (t) => {
    const fleet = await startFleet(t, { versions });
    fleet.addCoordinator();
    await fleet.group('web', policy);
    const out: string[] = [];
    let most = 0;
    for (let at = 0; at < hostCount; at++) {
      const machine = addHost(fleet, `web-${at}`, versionAt(versions, at), out);
      machine.habits.goesDown = () => {
        most = Math.max(most, out.length);
        // The update also replaces the agent's version.
        machine.agentVersion = versionAt(versions, at + 1);
      };
    }
    await fleet.until(
      ({ hosts }) =>
        hosts.length === hostCount &&
        hosts.every(({ version, slot }) => version === 'v2' && slot === undefined),
    );
    assert.equal(most, 1, `${most} hosts were out of service at once`);
  });

  for (const [first, second] of eitherWay(released)) {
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
        /(down: db-2|db-2 is failing its checks)$/,
      );
      other.failChecks(undefined);
      await fleet.inState('db-1', 'done');
    });
  }

  test('a fleet under faults keeps its rules with agents and coordinators of both versions', async () => {
    const { grants } = await storm(4, new Random(4), versions);
    assert.ok(grants > 0);
  });

  for (const [coordinator, other] of eitherWay(released)) {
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

await withRelease((released) => {
  const versions = [released, present];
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

  for (const [first, second] of eitherWay(released)) {
    test(`a coordinator of the ${first.name} version keeps the lead beside one of the ${second.name} version with the same priority`, async (t) => {
      const fleet = await startWithoutCoordinator(t);
      stand(fleet, first);
      await fleet.pass(5_000);
      stand(fleet, second);
      for (const ms of [20_000, 60_000]) {
        await fleet.pass(ms);
        assert.equal(await coordinatorOf(fleet), first.name);
      }
    });
  }

  for (const version of versions) {
    test(`agents of both versions obey the limit and a block that arises under a coordinator of the ${version.name} version`, async (t) => {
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

  test("a canary's block and the limit hold after a released coordinator has taken over", async (t) => {
    const fleet = await startWithoutCoordinator(t);
    await fleet.group('web', { ...policy, canary: 'early' });
    const resign = stand(fleet, present);
    await fleet.pass(5_000);
    stand(fleet, released);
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
    assert.equal(await coordinatorOf(fleet), released.name);
    await assertObeysStop(fleet);
  });
});
