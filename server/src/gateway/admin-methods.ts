import type { DescMethod } from '@bufbuild/protobuf';
import { type Alarm, type MemberInfo, RequestError } from '@lockstep/client/internal/protocol';
import {
  AlarmRequest_AlarmAction as Action,
  type AlarmResponse,
  AlarmType,
  Cluster,
  Maintenance,
  type Member,
  type ResponseHeader,
} from '../etcd/gen/rpc_pb.ts';
import { etcdAdminMethods, fieldsForEtcd, fieldsFromEtcd } from '../etcd/messages/field-mapping.ts';
import {
  type CustomInEtcd,
  type DerivedInEtcd,
  type EtcdCall,
  passthroughMethods,
} from '../passthrough-methods.ts';
import type { Alarms, MemberChanged, Stamped } from '../store.ts';
import { stampOf } from './kv-codec.ts';
import type { EtcdHandlers, EtcdUser } from './upstream-types.ts';
import { type UserMethod, userMethods } from './user-methods.ts';

const alarmTypes = { nospace: AlarmType.NOSPACE, corrupt: AlarmType.CORRUPT } as const;

type ClusterMethod = Extract<CustomInEtcd, `cluster.${string}` | `maintenance.${string}`>;

const derivedMethods = Object.fromEntries<unknown>(
  passthroughMethods.flatMap(({ name, etcd }) =>
    typeof etcd === 'object' ? [[name, handlerOf(etcd)]] : [],
  ),
) as EtcdHandlers<EtcdUser, DerivedInEtcd>;

function handlerOf({ method, request = {}, response = {} }: EtcdCall) {
  const called: DescMethod = etcdAdminMethods[method];
  return async (etcd: EtcdUser, values: object): Promise<Stamped<object>> => {
    const answer = await etcd.call(called, fieldsForEtcd(values, request, called.input));
    const stamp = stampOf((answer as { readonly header?: ResponseHeader }).header);
    return { ...fieldsFromEtcd(answer, response, called.output, memberOf), stamp };
  };
}

/** Implements the membership, maintenance and user methods as etcd calls. */
export const adminMethods: EtcdHandlers<EtcdUser, DerivedInEtcd | ClusterMethod | UserMethod> = {
  ...derivedMethods,
  ...userMethods,
  'cluster.memberAdd': async (etcd, { peerAddress, learner }) => {
    const peerURLs = [await peerUrl(etcd, peerAddress)];
    const answer = await etcd.call(Cluster.method.memberAdd, { peerURLs, isLearner: learner });
    const { member } = answer;
    if (member === undefined) throw new RequestError('member_not_found');
    return { ...membershipReply(answer), member: memberOf(member) };
  },
  'cluster.memberUpdate': async (etcd, { memberId, peerAddress }) => {
    const peerURLs = [await peerUrl(etcd, peerAddress)];
    return membershipReply(
      await etcd.call(Cluster.method.memberUpdate, { ID: memberId, peerURLs }),
    );
  },
  'cluster.memberReplace': async () => {
    const sentence =
      'etcd cannot replace a member in a single step; add the new member, then remove the old one';
    throw new RequestError('unsupported', sentence);
  },
  'maintenance.alarms': alarms,
  'maintenance.arm': async (etcd, { memberId, alarm }) => {
    const request = { action: Action.ACTIVATE, memberID: memberId, alarm: alarmTypes[alarm] };
    return alarmsOf(await etcd.call(Maintenance.method.alarm, request));
  },
  /** Lists the alarms and clears each match, since etcd clears only one per call. */
  'maintenance.disarm': async (etcd, selected) => {
    const raised = await alarms(etcd);
    const matching = raised.alarms.filter(
      ({ memberId, alarm }) =>
        (selected.memberId === undefined || selected.memberId === memberId) &&
        (selected.alarm === undefined || selected.alarm === alarm),
    );
    let { stamp } = raised;
    for (const { memberId, alarm } of matching) {
      const request = { action: Action.DEACTIVATE, memberID: memberId, alarm: alarmTypes[alarm] };
      stamp = stampOf((await etcd.call(Maintenance.method.alarm, request)).header);
    }
    return { alarms: matching, stamp };
  },
  'maintenance.hash': async (etcd) => {
    const answer = await etcd.call(Maintenance.method.hash, {});
    const { raftAppliedIndex } = await etcd.call(Maintenance.method.status, {});
    const appliedIndex = Number(raftAppliedIndex);
    return { hash: answer.hash, compactRevision: 0, appliedIndex, stamp: stampOf(answer.header) };
  },
  'maintenance.hashKv': async (etcd, request, options) => {
    const reply = await derivedMethods['maintenance.hashKv'](etcd, request, options);
    // Infer the hashed revision for etcd versions before 3.6, which don't report it.
    const hashRevision = reply.hashRevision || request.revision || reply.stamp.revision;
    return { ...reply, hashRevision };
  },
  'maintenance.confirmSnapshot': () =>
    Promise.reject(new RequestError('unsupported', 'etcd does not track backups')),
  'maintenance.usage': () =>
    Promise.reject(new RequestError('unsupported', 'etcd does not report usage by folder')),
  'maintenance.erase': () =>
    Promise.reject(
      new RequestError(
        'unsupported',
        'etcd cannot erase individual keys; compact and defragment the cluster instead',
      ),
    ),
};

/** Turns a host:port into a peer URL, using the same scheme as the existing members. */
async function peerUrl(etcd: EtcdUser, address: string): Promise<string> {
  const { members } = await etcd.call(Cluster.method.memberList, {});
  const isTls = members.some(({ peerURLs }) => peerURLs.some((url) => url.startsWith('https:')));
  return `${isTls ? 'https' : 'http'}://${address}`;
}

async function alarms(etcd: EtcdUser): Promise<Stamped<Alarms>> {
  return alarmsOf(await etcd.call(Maintenance.method.alarm, { action: Action.GET }));
}

function membershipReply(answer: {
  readonly header?: Parameters<typeof stampOf>[0];
  readonly members: readonly Member[];
}): Stamped<MemberChanged> {
  return { members: answer.members.map(memberOf), stamp: stampOf(answer.header) };
}

/**
 * Converts an etcd member, leaving out its client address. A gateway's clients would use that as an
 * endpoint, but they speak Lockstep's protocol.
 */
function memberOf({ ID, name, peerURLs, isLearner }: Member): MemberInfo {
  const peerAddress = (peerURLs[0] ?? '').replace(/^\w+:\/\//, '').replace(/\/$/, '');
  return { memberId: ID, name, clientAddress: '', peerAddress, isLearner };
}

function alarmsOf({ alarms: raised, header }: AlarmResponse): Stamped<Alarms> {
  const known = raised.flatMap(({ memberID, alarm }): Alarm[] => {
    if (alarm === AlarmType.NONE) return [];
    return [{ memberId: memberID, alarm: alarm === AlarmType.NOSPACE ? 'nospace' : 'corrupt' }];
  });
  return { alarms: known, stamp: stampOf(header) };
}
