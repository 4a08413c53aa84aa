import { create, toBinary } from '@bufbuild/protobuf';
import { map, type Steps, sort } from '../../core/base/pausable-work.ts';
import type { AuthRole, AuthUser } from '../../core/model.ts';
import type { SnapshotMeta } from '../../core/raft/types.ts';
import type { MachineTables } from '../../core/state-snapshot.ts';
import { RoleSchema, UserSchema } from '../gen/auth_pb.ts';
import { arrayOf } from '../messages/scalars.ts';
import { type Buckets, DatabaseWriter } from './bbolt-writer.ts';
import type { Row } from './btree-pages.ts';
import { BytesRow, bigEndian, keyRows, LeaseRow, revisionKey } from './bucket-rows.ts';
import { authKeys, buckets, metaKeys, type SourceCluster } from './buckets.ts';
import { sortVersions } from './sort-by-revision.ts';
import { permissionTypes } from './stored-users.ts';

const itemsPerStep = 4_096;

export interface StateToWrite {
  readonly tables: MachineTables;
  readonly position: SnapshotMeta;
  readonly clusterId: string;
  readonly memberId: string;
}

/**
 * Writes the state as an etcd database. Members and alarms are omitted, because etcd 3.4 would keep
 * them in a restored cluster.
 */
export class EtcdSnapshotWriter {
  readonly #state: StateToWrite;
  #writer: DatabaseWriter | undefined;

  constructor(state: StateToWrite) {
    this.#state = state;
  }

  /** The size of the file, known when the first part is returned. */
  get bytes(): number | undefined {
    return this.#writer?.bytes;
  }

  /**
   * Yields the file in chunks, and undefined wherever the caller may let other work run. The caller
   * must release the store.
   */
  *parts(): Generator<Uint8Array | undefined, void, undefined> {
    this.#writer = new DatabaseWriter(yield* this.#buckets());
    yield* this.#writer.parts();
  }

  *#buckets(): Steps<Buckets> {
    const { store, leases, auth } = this.#state.tables;
    const base = yield* sortVersions(store.base());
    const leaseRows: LeaseRow[] = [];
    for (const record of leases.records()) {
      if (leaseRows.push(new LeaseRow(record)) % itemsPerStep === 0) yield;
    }
    const sortedLeases = yield* sort(leaseRows, (a, b) => (a.id < b.id ? -1 : 1));
    const authRows = [
      new BytesRow(authKeys.enabled, Buffer.from([auth.enabled ? 1 : 0])),
      new BytesRow(authKeys.revision, bigEndian(auth.revision)),
    ];
    const users = sortedRows(yield* map([...auth.users.values()], userRow));
    const roles = sortedRows(yield* map([...auth.roles.values()], roleRow));
    const meta = this.#meta();
    return new Map<string, () => Iterable<Row>>([
      [buckets.alarm, () => []],
      [buckets.auth, () => authRows],
      [buckets.authRoles, () => roles],
      [buckets.authUsers, () => users],
      [buckets.cluster, () => []],
      [buckets.key, () => keyRows(base, store)],
      [buckets.lease, () => sortedLeases],
      [buckets.members, () => []],
      [buckets.membersRemoved, () => []],
      [buckets.meta, () => meta],
    ]);
  }

  #meta(): Row[] {
    const { tables, position, clusterId, memberId } = this.#state;
    const { store, history, members } = tables;
    const names = members.map(({ name }) => name).sort();
    const { formerClusterIds } = history;
    const origin: SourceCluster = { clusterId, memberId, formerClusterIds, members: names };
    // Build the JSON by hand: member IDs exceed 2^53, so `JSON.stringify` can't write them as
    // numbers.
    const voters = position.membership.voters.join();
    const compacted = revisionKey(store.compactRevision);
    return sortedRows([
      new BytesRow(metaKeys.configuration, `{"voters":[${voters}],"auto_leave":false}`),
      new BytesRow(metaKeys.index, bigEndian(position.index)),
      new BytesRow(metaKeys.term, bigEndian(position.term)),
      new BytesRow(metaKeys.origin, JSON.stringify(origin)),
      ...(store.compactRevision === 0
        ? []
        : [metaKeys.compacted, metaKeys.compacting].map((key) => new BytesRow(key, compacted))),
    ]);
  }
}

function sortedRows(rows: readonly BytesRow[]): Row[] {
  return [...rows].sort((left, right) => Buffer.compare(left.key, right.key));
}

function userRow({ name, passwordHash, noPassword, roles }: AuthUser): BytesRow {
  const [id, password] = [Buffer.from(name), Buffer.from(passwordHash)];
  const user = create(UserSchema, { name: id, password, options: { noPassword } });
  user.roles = [...roles];
  return new BytesRow(name, toBinary(UserSchema, user));
}

function roleRow({ name, permissions }: AuthRole): BytesRow {
  const keyPermission = permissions.map(({ kind, key, rangeEnd }) => ({
    permType: permissionTypes[kind],
    key: arrayOf(key),
    rangeEnd: arrayOf(rangeEnd),
  }));
  const role = create(RoleSchema, { name: Buffer.from(name), keyPermission });
  return new BytesRow(name, toBinary(RoleSchema, role));
}
