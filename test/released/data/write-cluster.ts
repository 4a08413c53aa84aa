import assert from 'node:assert/strict';
import { join } from 'node:path';
import { lockstep, temporaryDirectory } from '../../support/processes/processes.ts';
import { MemberProcess, planMembers, RealCluster } from '../../support/processes/real-cluster.ts';
import { releasedCommand as command, released } from './latest.ts';
import { longTtl } from './own-process.ts';
import { lastKey, peerAddresses } from './stored-values.ts';

const { Client, Maintenance, Members } = released.client;

/**
 * Starts a cluster with the members `a`, `b` and `c`, adds the learner `d` and removes `c`. Returns the remaining
 * members.
 */
export async function writeCluster(flags: readonly string[]): Promise<RealCluster> {
  const addresses: Readonly<Record<string, string>> = peerAddresses;
  const planned = await planMembers(4, flags);
  const plans = planned.map((plan) => {
    return { ...plan, command, peerAddress: addresses[plan.name] ?? plan.peerAddress };
  });
  const list = (some: typeof plans) =>
    some.map(({ name, peerAddress }) => `${name}=${peerAddress}`).join();
  const founders = plans.slice(0, 3);
  const founding = new RealCluster(
    founders.map((plan) => ({ ...plan, initialCluster: list(founders) })),
  );
  await founding.start();
  const [a, b, c] = [founding.member(0), founding.member(1), founding.member(2)];

  await using client = new Client({ endpoints: [a.address, b.address] });
  for (let at = 1; at <= 300; at++) await client.put(`key/${at % 7}`, `${at} `.repeat(200));
  const members = new Members(client);
  await members.add({ peerAddress: peerAddresses.d, learner: true });
  const joining = plans.slice(3).map((plan) => {
    const more = ['--initial-cluster-state', 'existing'];
    return { ...plan, initialCluster: list(plans), flags: [...flags, ...more] };
  });
  const left = new RealCluster([a, b, ...joining]);
  left.member(2).start();
  await new RealCluster([c, ...left.members]).caughtUp();
  const { memberId } = (await members.list()).find(({ name }) => name === 'c') ?? {};
  if (memberId === undefined) throw new Error('c is not a member');
  await members.remove(memberId);
  await c.program.ended();

  await client.leases.grant({ ttl: longTtl, id: '7' });
  await client.put('leased', '1', { lease: '7' });
  await client.put(lastKey, '');
  const [first] = await members.list();
  await new Maintenance(client).arm(first?.memberId ?? '', 'nospace');
  await left.caughtUp();
  return left;
}

/** Restores one member while the other two still work. Returns the data directory of that member, which has given way. */
export async function giveWay(flags: readonly string[]): Promise<string> {
  const cluster = new RealCluster(await planMembers(3, flags));
  await cluster.start(command);
  const { name, address, plan } = cluster.member(0);
  const [file, dataDir] = [join(temporaryDirectory(), 'a.snap'), temporaryDirectory()];
  const initialCluster = `${name}=${plan.peerAddress}`;
  const restore = ['--name', name, '--data-dir', dataDir, '--initial-cluster', initialCluster];
  for (const args of [
    ['put', lastKey, '', '--endpoints', address],
    ['snapshot', 'save', file, '--endpoints', address],
    ['snapshot', 'restore', file, ...restore],
  ]) {
    const { code, stderr } = await lockstep(args, { command });
    assert.equal(code, 0, stderr);
  }
  await cluster.member(0).stop();
  await cluster.leader();
  const restored = new MemberProcess({
    ...plan,
    dataDir,
    initialCluster,
    command,
    flags: [...flags, '--peer-listen', plan.peerAddress],
  });
  restored.start();
  await restored.program.ended();
  assert.match(restored.describe(), /gave-way\.txt/);
  await cluster.kill();
  return dataDir;
}

/** Returns the data directory of a member that has recorded its removal from the cluster. */
export async function removeMember(flags: readonly string[]): Promise<string> {
  const cluster = new RealCluster(await planMembers(3, flags));
  await cluster.start(command);
  await cluster.caughtUp();
  const removed = cluster.member(0);
  const args = ['member', 'remove', removed.name, '--endpoints', cluster.member(1).address];
  const { code, stderr } = await lockstep(args, { command });
  assert.equal(code, 0, stderr);
  await removed.program.ended();
  await cluster.kill();
  return removed.plan.dataDir;
}
