/**
 * Runs Debian's patroni with its `etcd3` settings on Lockstep, and on an etcd behind gateways:
 * PostgreSQL must stay available while leaders fail.
 */

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { planGateways } from '../../support/gateways/gateways.ts';
import type { Deployment } from '../../support/processes/deployment.ts';
import { until } from '../../support/processes/processes.ts';
import { planMembers, RealCluster } from '../../support/processes/real-cluster.ts';
import { noPatroni, type PatroniMember, PatroniNode } from './patroni-node.ts';

/** The leader lock expires after 10 s; the rest is a margin for a busy machine. */
const settleTimeoutMs = 60_000;

const stores = {
  'three members of Lockstep': async () => new RealCluster(await planMembers(3)),
  'an etcd behind two gateways': () => planGateways({ gateways: 2 }),
};

for (const [name, plan] of Object.entries(stores)) {
  describe(`Patroni with ${name}`, { skip: noPatroni }, () => testPatroni(plan));
}

function testPatroni(plan: () => Promise<Deployment>): void {
  let store: Deployment;
  let nodes: readonly PatroniNode[] = [];
  const describe = (): string =>
    [...nodes.map((node) => node.describe()), store.describe()].join('\n\n');

  /**
   * Waits until all nodes in `among` run and follow the same leader, and the leader accepts writes.
   */
  function settled(among = nodes): Promise<PatroniNode> {
    const isRunning = ({ state }: PatroniMember): boolean => /^(running|streaming)$/.test(state);
    const probe = async (): Promise<PatroniNode | undefined> => {
      const views = await Promise.all(among.map((node) => node.members()));
      const leaders = views.map((members) => {
        const own = members.filter(({ name }) => among.some((node) => node.name === name));
        if (own.length < among.length || !own.every(isRunning)) return undefined;
        return own.find(({ role }) => role === 'leader')?.name;
      });
      const leader = among.find(({ name }) => leaders.every((each) => each === name));
      // Patroni reports the leader before PostgreSQL is promoted.
      return (await leader?.sql('select pg_is_in_recovery()')) === 'f' ? leader : undefined;
    };
    return until('PostgreSQL has a leader, and all nodes follow it', probe, {
      describe,
      withinMs: settleTimeoutMs,
    });
  }

  const rows = (node: PatroniNode): Promise<string> =>
    node.sql("select string_agg(what, ' ' order by at) from sales");

  async function sell(leader: PatroniNode, what: string): Promise<void> {
    await leader.sql(`insert into sales (what) values ('${what}')`);
  }

  /**
   * Waits until a node has all rows. Replication is asynchronous: rows that no replica has are lost
   * with the leader.
   */
  async function hasAll(node: PatroniNode, expected: string): Promise<void> {
    const probe = async (): Promise<boolean> => (await rows(node)) === expected;
    await until(`${node.name} has "${expected}"`, probe, { describe, withinMs: settleTimeoutMs });
  }

  /**
   * Kills the leader and its PostgreSQL. A replica must take over, and the old leader must rejoin
   * as a replica.
   */
  async function failOver(leader: PatroniNode, had: string, sold: string): Promise<void> {
    const others = nodes.filter((node) => node !== leader);
    await leader.kill();
    const next = await settled(others);
    assert.equal(await rows(next), had);
    await sell(next, sold);
    leader.start();
    await hasAll(leader, `${had} ${sold}`);
    const now = await settled();
    await assert.rejects(async () => {
      for (const node of nodes) if (node !== now) await sell(node, 'nothing');
    }, /read-only transaction/);
  }

  before(async () => {
    store = await plan();
    await store.start();
    nodes = await PatroniNode.plan(2, store.endpoints);
    for (const node of nodes) node.start();
  });
  after(async () => {
    await Promise.all(nodes.map((node) => node.stop()));
    await store.kill();
  });

  test('one node initializes the database, and the other copies it', async () => {
    const leader = await settled();
    await leader.sql('create table sales (at serial, what text)');
    await sell(leader, 'tea');
    for (const node of nodes) await hasAll(node, 'tea');
  });

  test('a killed leader is replaced, and rejoins as a replica', async () => {
    await failOver(await settled(), 'tea', 'milk');
  });

  test('a killed leader is replaced even if a server of the store is killed too', async () => {
    const leader = await settled();
    const server = store instanceof RealCluster ? (await store.leader()).leader : store.gateways[0];
    assert.ok(server !== undefined);
    await server.kill();
    await failOver(leader, 'tea milk', 'rum');
    await server.run();
    await settled();
  });
}
