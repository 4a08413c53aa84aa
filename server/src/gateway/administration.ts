import { type Alarm, type MemberInfo, TableError } from '@lockstep/client/protocol';
import {
  AlarmRequest_AlarmAction as Action,
  type AlarmResponse,
  AlarmType,
  Cluster,
  Maintenance,
  type Member,
} from '../etcd/gen/rpc_pb.ts';
import type { Alarms, MemberChanged, Stamped, StoreMethod } from '../store.ts';
import type { EtcdHandlers, EtcdUser } from './calls.ts';
import { stampOf } from './key-messages.ts';

const alarmTypes = { nospace: AlarmType.NOSPACE, corrupt: AlarmType.CORRUPT } as const;

/** Only the leader runs `moveLeader`, so {@link MemberConnections} looks for it. */
type AdministrationMethod = Exclude<
  Extract<StoreMethod, `cluster.${string}` | `maintenance.${string}`>,
  'maintenance.moveLeader'
>;

/** Members, alarms and hashes of an etcd cluster. */
export const administration: EtcdHandlers<EtcdUser, AdministrationMethod> = {
  'cluster.members': async (etcd) =>
    changed(await etcd.call(Cluster.method.memberList, { linearizable: true })),
  'cluster.memberAdd': async (etcd, { peerAddress, learner }) => {
    const peerURLs = [await peerUrl(etcd, peerAddress)];
    const answer = await etcd.call(Cluster.method.memberAdd, { peerURLs, isLearner: learner });
    const { member } = answer;
    if (member === undefined) throw new TableError('member_not_found');
    return { ...changed(answer), member: memberOf(member) };
  },
  'cluster.memberRemove': async (etcd, { memberId }) =>
    changed(await etcd.call(Cluster.method.memberRemove, { ID: memberId })),
  'cluster.memberUpdate': async (etcd, { memberId, peerAddress }) => {
    const peerURLs = [await peerUrl(etcd, peerAddress)];
    return changed(await etcd.call(Cluster.method.memberUpdate, { ID: memberId, peerURLs }));
  },
  'cluster.memberPromote': async (etcd, { memberId }) =>
    changed(await etcd.call(Cluster.method.memberPromote, { ID: memberId })),
  'cluster.memberReplace': async () => {
    const sentence =
      'etcd cannot replace a member in one change: add the new member, then remove the old one';
    throw new TableError('unsupported', sentence);
  },
  'maintenance.alarms': alarms,
  'maintenance.arm': async (etcd, { memberId, alarm }) => {
    const request = { action: Action.ACTIVATE, memberID: memberId, alarm: alarmTypes[alarm] };
    return alarmsOf(await etcd.call(Maintenance.method.alarm, request));
  },
  /** etcd clears one alarm at a time. */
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
  'maintenance.hashKv': async (etcd, { revision }) => {
    const answer = await etcd.call(Maintenance.method.hashKV, { revision: BigInt(revision) });
    const stamp = stampOf(answer.header);
    return {
      hash: answer.hash,
      // etcd reports it since 3.6.
      hashRevision: Number(answer.hashRevision) || revision || stamp.revision,
      compactRevision: Math.max(0, Number(answer.compactRevision)),
      stamp,
    };
  },
  'maintenance.erase': () =>
    Promise.reject(
      new TableError('unsupported', 'an etcd cannot erase single keys: compact and defragment it'),
    ),
  'maintenance.defragment': async (etcd) => {
    const { header } = await etcd.call(Maintenance.method.defragment, {});
    return { stamp: stampOf(header) };
  },
};

/** Members keep addresses without a scheme, so the scheme is that of the other members. */
async function peerUrl(etcd: EtcdUser, address: string): Promise<string> {
  const { members } = await etcd.call(Cluster.method.memberList, {});
  const isTls = members.some(({ peerURLs }) => peerURLs.some((url) => url.startsWith('https:')));
  return `${isTls ? 'https' : 'http'}://${address}`;
}

async function alarms(etcd: EtcdUser): Promise<Stamped<Alarms>> {
  return alarmsOf(await etcd.call(Maintenance.method.alarm, { action: Action.GET }));
}

function changed(answer: {
  readonly header?: Parameters<typeof stampOf>[0];
  readonly members: readonly Member[];
}): Stamped<MemberChanged> {
  return { members: answer.members.map(memberOf), stamp: stampOf(answer.header) };
}

/**
 * The client address is empty, because the clients of a gateway speak Lockstep's protocol, and use each address in the
 * member list as an endpoint.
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
