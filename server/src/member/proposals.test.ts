import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countFrom } from '../../../test/support/old-counters.ts';
import { thisBuild } from '../core/cluster/cluster-version.ts';
import type { Command } from '../core/commands/command.ts';
import { noLease } from '../core/model.ts';
import { Machine } from '../core/state-machine.ts';
import { type Outcome, Proposals } from './proposals.ts';

/** Returns the proposals of a member that is not linked to all other members. */
function proposalsAt(clusterVersion: number): Proposals {
  return new Proposals(
    { incarnation: 1, raft: { uncommittedBytesMax: 1000, electionTicks: 10 } },
    {
      machine: () => ({ build: thisBuild, clusterVersion }),
      highestCommonVersion: () => undefined,
      onProposedAgain: () => {},
      seconds: () => 0,
    },
  );
}

function propose(proposals: Proposals, command: Command, deadlineTick: number): Outcome[] {
  const outcomes: Outcome[] = [];
  proposals.add({ command }, deadlineTick, (outcome) => {
    outcomes.push(outcome);
  });
  return outcomes;
}

test('a proposal that expires without a leader is removed immediately', () => {
  const proposals = proposalsAt(thisBuild.versions.highest);
  const first = propose(proposals, { type: 'registerClient' }, 1);
  const second = propose(proposals, { type: 'registerClient' }, 2);
  proposals.expire(1);
  assert.deepEqual(first, [{ ok: false, code: 'no_leader' }]);
  assert.equal(proposals.unsent, 1);
  proposals.expire(2);
  assert.deepEqual(second, first);
  assert.equal(proposals.count, 0);
  assert.equal(proposals.unsent, 0);
});

test('a proposal that expires while it waits for the cluster version fails with cluster_too_old', () => {
  const proposals = proposalsAt(1);
  // The deadline is earlier than the limit for waiting for a cluster version.
  const outcomes = propose(proposals, { type: 'advance', revision: 7 }, 5);
  proposals.offer(1, () => assert.fail('the cluster version is too low'));
  for (let tick = 1; tick <= 5; tick++) proposals.expire(tick);
  assert.deepEqual(outcomes, [{ ok: false, code: 'cluster_too_old' }]);
});

test('a proposal added in the callback of a refused proposal is in the next offer', () => {
  const proposals = proposalsAt(thisBuild.versions.highest);
  proposals.add({ command: { type: 'registerClient' } }, 9, () => {
    propose(proposals, { type: 'registerClient' }, 9);
  });
  proposals.offer(1, () => 'too_many_requests');
  let offered = 0;
  proposals.offer(1, (payloads) => {
    offered += payloads.length;
    return undefined;
  });
  assert.equal(offered, 1);
});

test('a process does not repeat the ID of a client or lease after 2^32 proposals', () => {
  const commands: Command[] = [
    { type: 'registerClient' },
    { type: 'leaseGrant', id: noLease, ttl: 60 },
  ];
  const replies = [0, 2 ** 32, 2 ** 33].flatMap((start) => {
    using _ = countFrom(start);
    const proposals = proposalsAt(thisBuild.versions.highest);
    const outcomes = commands.map((command) => propose(proposals, command, 9));
    const machine = new Machine();
    machine.raiseClusterVersion(thisBuild.versions.highest);
    const sent: Uint8Array[] = [];
    proposals.offer(1, (payloads) => void sent.push(...payloads));
    for (const payload of sent) proposals.applied(machine.apply(payload, 2), 1);
    return outcomes.flat().map((outcome) => (outcome.ok ? outcome.reply : assert.fail()));
  });
  assert.equal(new Set(replies.map((reply) => JSON.stringify(reply))).size, 6);
});
