/**
 * Copies fields between store requests or replies and etcd messages, for the methods in
 * `passthrough-methods.ts`.
 */
import { type DescMessage, type MessageInitShape, ScalarType } from '@bufbuild/protobuf';
import type { MemberInfo } from '@lockstep/client/protocol';
import { Auth, Cluster, Maintenance, type Member, MemberSchema } from '../gen/rpc_pb.ts';
import { countOf } from './scalars.ts';

/** The etcd methods that a row in `passthrough-methods.ts` can refer to. */
export const etcdAdminMethods = { ...Cluster.method, ...Maintenance.method, ...Auth.method };

/** Maps the type of a store field to the matching type in etcd's messages. */
export type EtcdValue<Value> = Value extends string
  ? string
  : Value extends boolean
    ? boolean
    : Value extends number
      ? number | bigint
      : Value extends readonly string[]
        ? string[]
        : Value extends readonly MemberInfo[]
          ? Member[]
          : never;

/** Maps the store's field names to etcd's. */
export type FieldNames = Readonly<Record<string, string>>;

type Fields = Record<string, unknown>;

const int64Types: ReadonlySet<ScalarType | undefined> = new Set([
  ScalarType.INT64,
  ScalarType.UINT64,
]);

export function fieldsForEtcd(
  values: object,
  names: FieldNames,
  schema: DescMessage,
  memberOf: (member: MemberInfo) => MessageInitShape<typeof MemberSchema> = noMembers,
): Fields {
  const fields: Fields = {};
  for (const [name, etcdName] of Object.entries(names)) {
    const value = (values as Fields)[name];
    const { message, scalar } = schema.field[etcdName] ?? {};
    if (message === MemberSchema) fields[etcdName] = (value as MemberInfo[]).map(memberOf);
    else
      fields[etcdName] =
        typeof value === 'number' && int64Types.has(scalar) ? BigInt(value) : value;
  }
  return fields;
}

/** Copies an etcd message's fields under the store's names. Negative numbers become 0. */
export function fieldsFromEtcd(
  message: object,
  names: FieldNames,
  schema: DescMessage,
  memberOf: (member: Member) => MemberInfo = noMembers,
): Fields {
  const fields: Fields = {};
  for (const [name, etcdName] of Object.entries(names)) {
    const value = (message as Fields)[etcdName];
    const hasMembers = schema.field[etcdName]?.message === MemberSchema;
    if (hasMembers) fields[name] = (value as Member[]).map(memberOf);
    else fields[name] = typeof value === 'bigint' ? countOf(value) : value;
  }
  return fields;
}

function noMembers(): never {
  throw new Error('only a response has members');
}
