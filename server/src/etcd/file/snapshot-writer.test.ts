import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import * as fc from 'fast-check';
import type { Command } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { emptyMembership } from '../../core/raft/membership.ts';
import { Machine } from '../../core/state-machine.ts';
import { MachineRestorer } from '../../core/state-restorer.ts';
import { DatabaseWriter } from './bbolt-writer.ts';
import { BytesRow } from './bucket-rows.ts';
import { readEtcdSnapshot } from './snapshot-reader.ts';
import { EtcdSnapshotWriter } from './snapshot-writer.ts';

const position = { index: 9, term: 2, membership: { ...emptyMembership, voters: ['5'] } };
const key = fc.nat(12).map((at) => `k${at}` as ByteString);
const flags = { prevKv: false, ignoreValue: false, ignoreLease: false };
const lease = fc.constantFrom('0', '0', '7', '-8', '9007199254740993');
const value = fc.constantFrom('', 'v', '\0\xff', 'x'.repeat(5_000)).map((one) => one as ByteString);

const put = fc.record({ type: fc.constant('put' as const), key, value, lease });
const remove = fc.record({ type: fc.constant('deleteRange' as const), key, rangeEnd: key });
const command: fc.Arbitrary<Command> = fc.oneof(
  { weight: 9, arbitrary: put.map((each) => ({ ...each, ...flags })) },
  { weight: 3, arbitrary: remove.map((each) => ({ ...each, prevKv: false })) },
  { weight: 2, arbitrary: fc.nat(60).map((revision) => ({ type: 'compact', revision }) as const) },
  { weight: 1, arbitrary: lease.map((id) => ({ type: 'leaseRevoke', id }) as const) },
);

const start: readonly Command[] = [
  ...['7', '-8', '9007199254740993'].map((id) => ({ type: 'leaseGrant', id, ttl: 60 }) as const),
  { type: 'auth', change: { action: 'roleAdd', role: 'größer' } },
  {
    type: 'auth',
    change: {
      action: 'roleGrantPermission',
      role: 'größer',
      permission: { kind: 'write', key: 'a\xff' as ByteString, rangeEnd: '\0' as ByteString },
    },
  },
  ...['b', 'a'].map(
    (name) =>
      ({
        type: 'auth',
        change: { action: 'userAdd', name, passwordHash: 'hash', noPassword: name === 'a' },
      }) as const,
  ),
  { type: 'auth', change: { action: 'userGrantRole', name: 'b', role: 'größer' } },
];

function machineAfter(commands: readonly Command[]): Machine {
  const machine = new Machine();
  machine.raiseClusterVersion(4);
  for (const [at, each] of [...start, ...commands].entries()) {
    machine.apply(encodeCommand({ incarnation: 1, sequence: at }, each, undefined, 4), at + 2);
  }
  return machine;
}

function restored(machine: Machine): Machine {
  const tables = machine.tables();
  const writer = new EtcdSnapshotWriter({ tables, position, clusterId: '3', memberId: '5' });
  const content = Buffer.concat([...writer.parts()].filter((part) => part !== undefined));
  tables.store.release();
  const read = (offset: number, length: number) => content.subarray(offset, offset + length);
  const restorer = new MachineRestorer();
  const file = { name: 'a.db', bytes: content.length, read };
  const { header } = readEtcdSnapshot(file, (chunk) => restorer.push(chunk));
  assert.deepEqual([header.clusterId, header.meta.index, header.meta.term], ['3', 9, 2]);
  return restorer.finish();
}

function contentOf(machine: Machine) {
  const { store, leases, auth } = machine.tables();
  const base = [...store.base()].sort((a, b) => (a.key < b.key ? -1 : 1));
  const users = [...auth.users.values()].map(({ passwordRevision: _, ...user }) => user);
  return {
    revision: store.revision,
    compactRevision: store.compactRevision,
    base,
    events: [...store.events()],
    leases: [...leases.records()].map(({ id, ttl, remaining }) => [id, ttl, remaining]),
    keysOfLeases: [...leases.records()].map(({ id }) => machine.leases.keys(id)),
    users: users.sort((a, b) => (a.name < b.name ? -1 : 1)),
    roles: [...auth.roles.values()],
    auth: [auth.enabled, auth.revision],
  };
}

test('a state that is written as the database of an etcd is the same when it is read', async () => {
  await fc.assert(
    fc.property(fc.array(command, { maxLength: 80 }), fc.boolean(), (commands, isRaised) => {
      const machine = machineAfter(commands);
      // As after a restore.
      if (isRaised) machine.store.continueAt(machine.store.revision + 1_000);
      assert.deepEqual(contentOf(restored(machine)), contentOf(machine));
    }),
    { seed: 1, numRuns: 150 },
  );
});

test('the database of another program is refused with the missing bucket', () => {
  const writer = new DatabaseWriter(new Map([['logs', () => [new BytesRow('1', 'entry')]]]));
  const content = Buffer.concat([...writer.parts()].filter((part) => part !== undefined));
  const read = (offset: number, length: number) => content.subarray(offset, offset + length);
  assert.throws(
    () => readEtcdSnapshot({ name: 'raft.db', bytes: content.length, read }),
    /raft\.db is not .*the database has no "key" bucket, so it is not an etcd database/,
  );
});
