import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { DecodeError } from '../base/codec.ts';
import type { Command } from '../commands/command.ts';
import { encodeCommand, raisedVersion } from '../commands/command-codec.ts';
import { Machine } from '../state-machine.ts';
import { MachineRestorer } from '../state-restorer.ts';
import {
  type Build,
  ClusterVersionError,
  thisBuild,
  unsupportedReason,
} from './cluster-version.ts';

/** A build that only supports cluster version 1. */
const earlier: Build = { ...thisBuild, versions: { lowest: 1, highest: 1 } };
/** A build that supports all versions, and needs version 2 for leases with a long TTL. */
const later: Build = {
  ...thisBuild,
  versions: { lowest: 1, highest: 2 },
  firstVersionOf: (command) =>
    command.type === 'leaseGrant' && command.ttl > 1_000 ? 2 : thisBuild.firstVersionOf(command),
};
const longLease: Command = { type: 'leaseGrant', id: '7', ttl: 2_000 };
const raise = (version: number): Command => ({ type: 'raiseClusterVersion', version });
const members = [{ memberId: '1', name: 'a', peerAddress: '', clientAddress: '', directoryId: '' }];

class Rig {
  readonly machine: Machine;
  #index = 0;

  constructor(build?: Build) {
    this.machine = new Machine(members, build);
  }

  run(command: Command, version = 1, once?: Parameters<typeof encodeCommand>[2]) {
    const origin = { incarnation: 1, sequence: ++this.#index };
    return this.machine.apply(encodeCommand(origin, command, once, version), this.#index).reply;
  }
}

function chunksOf(machine: Machine): Uint8Array[] {
  return Array.from(machine.image().chunks(), (chunk) => chunk.slice());
}

function restored(chunks: readonly Uint8Array[], build?: Build): Machine {
  const restorer = new MachineRestorer(new Machine([], build));
  for (const chunk of chunks) restorer.push(chunk);
  return restorer.finish();
}

test('this build supports the cluster version of each of its commands', () => {
  const { lowest, highest } = thisBuild.versions;
  assert.ok(lowest >= 1 && lowest <= highest && highest <= 255);
  assert.ok(thisBuild.firstVersionOf(longLease) <= highest);
});

test('the cluster version starts at the lowest version of the build and never decreases', () => {
  const rig = new Rig({ ...later, versions: { lowest: 1, highest: 5 } });
  assert.equal(rig.machine.clusterVersion, 1);
  for (const [to, now] of [
    [3, 3],
    [2, 3],
    [3, 3],
    [5, 5],
  ] as const) {
    assert.deepEqual(rig.run(raise(to)), { type: 'done' });
    assert.equal(rig.machine.clusterVersion, now);
  }
});

test('the cluster version is part of the hash and of a snapshot', () => {
  const rig = new Rig({ ...later, versions: { lowest: 1, highest: 300 } });
  const hashes = [1, 2, 200, 300].map((version) => {
    rig.run(raise(version));
    assert.equal(restored(chunksOf(rig.machine), rig.machine.build).clusterVersion, version);
    return rig.machine.hash();
  });
  assert.equal(new Set(hashes).size, 4);
});

test('different builds at the same cluster version write the same snapshot', () => {
  const rigs = [new Rig(earlier), new Rig(later)] as const;
  for (const rig of rigs) rig.run({ type: 'leaseGrant', id: '7', ttl: 10 });
  const [own, its] = rigs.map(({ machine }) => chunksOf(machine));
  assert.deepEqual(own, its);
  // At version 1, the header does not contain the cluster version.
  assert.deepEqual(own?.[0]?.subarray(0, 2), Uint8Array.of(1, 2));
  assert.equal(restored(its ?? [], earlier).hash(), restored(own ?? [], later).hash());
});

test('a machine stops before the entry that raises the cluster version above the highest version of its build', () => {
  const rig = new Rig(earlier);
  const before = rig.machine.hash();
  assert.throws(() => rig.run(raise(2)), ClusterVersionError);
  assert.equal(rig.machine.clusterVersion, 1);
  assert.equal(rig.machine.hash(), before);
});

test('a machine refuses the first chunk of a snapshot at an unsupported cluster version', () => {
  const rig = new Rig(later);
  rig.run(raise(2));
  const [first] = chunksOf(rig.machine);
  const restorer = new MachineRestorer(new Machine([], earlier));
  assert.throws(() => restorer.push(first ?? Uint8Array.of()), ClusterVersionError);
});

test('a machine refuses a command of an unsupported cluster version', () => {
  const rig = new Rig(earlier);
  assert.throws(() => rig.run(longLease, 2), DecodeError);
  assert.equal(rig.machine.leases.size, 0);
});

describe('a machine whose build no longer supports version 1', () => {
  const newest: Build = { ...later, versions: { lowest: 2, highest: 3 } };

  test('a machine whose build no longer supports version 1 refuses a state at version 1', () => {
    assert.throws(() => restored(chunksOf(new Rig(earlier).machine), newest), ClusterVersionError);
  });

  test('a machine whose build no longer supports version 1 accepts a state at version 2', () => {
    const rig = new Rig(later);
    rig.run(raise(2));
    assert.equal(restored(chunksOf(rig.machine), newest).clusterVersion, 2);
  });
});

test('a command of a later cluster version is refused, and its refusal is not recorded', () => {
  const rig = new Rig(later);
  const client = rig.run({ type: 'registerClient' });
  assert.ok(client.type === 'registerClient');
  const once = { clientId: client.clientId, sequence: 1, ackedBelow: 1 };
  const before = rig.machine.hash();
  assert.deepEqual(rig.run(longLease, 2, once), { type: 'refused', code: 'cluster_too_old' });
  assert.equal(rig.machine.hash(), before);
  rig.run(raise(2));
  assert.equal(rig.run(longLease, 2, once).type, 'leaseGrant');
});

test('raisedVersion returns the new cluster version of an entry that raises it', () => {
  const origin = { incarnation: 1, sequence: 1 };
  assert.equal(raisedVersion(encodeCommand(origin, raise(9))), 9);
  assert.equal(raisedVersion(encodeCommand(origin, longLease)), undefined);
  assert.equal(raisedVersion(new Uint8Array()), undefined);
});

test('the error about an unsupported cluster version contains both versions and what to do', () => {
  const range = { lowest: 2, highest: 4 };
  for (const version of [2, 3, 4]) assert.equal(unsupportedReason(range, version), undefined);
  assert.match(
    unsupportedReason(range, 5, 'the build of c') ?? '',
    /cluster is at version 5, but the build of c supports only versions 2 to 4.*Run the same build as the other members/,
  );
  assert.match(
    unsupportedReason(range, 1) ?? '',
    /at version 1, but this build.*First upgrade .* both 1 and 2/,
  );
  assert.match(unsupportedReason({ lowest: 1, highest: 1 }, 2) ?? '', /supports only version 1/);
});
