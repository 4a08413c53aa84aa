import type { MessageInitShape } from '@bufbuild/protobuf';
import { type MemberInfo, RequestError } from '@lockstep/client/internal/protocol';
import type { Cluster, MemberSchema } from '../../../etcd/gen/rpc_pb.ts';
import type { Service } from '../../../service/service.ts';
import type { MemberChanged, Stamped } from '../../../store.ts';
import type { CustomHandlers } from '../grpc/method-handlers.ts';
import { headerOf } from '../messages/response-header.ts';

export type Scheme = 'http' | 'https';

/**
 * How to build the URLs in member lists. The store keeps addresses without a scheme, since all
 * members use the same one.
 */
export interface MemberUrls {
  readonly clientScheme: Scheme;
  readonly peerScheme: Scheme;
  /**
   * A gateway's address, which is reported for every member because etcd clients replace their
   * endpoints with the addresses in the member list.
   */
  readonly gateway?: string | undefined;
}

/**
 * etcd's Cluster service. Every added member starts as a learner; in etcd, only with `isLearner`.
 */
export function clusterHandlers(
  service: Service,
  urls: MemberUrls,
): CustomHandlers<typeof Cluster> {
  const memberOf = memberConverter(urls);
  const changed = ({ members, stamp }: Stamped<MemberChanged>) => ({
    header: headerOf(service.header(stamp)),
    members: members.map(memberOf),
  });
  return {
    memberAdd: async ({ peerURLs, isLearner }, { caller }) => {
      const request = { peerAddress: addressOf(peerURLs), learner: isLearner };
      const added = await service.run('cluster.memberAdd', caller, request);
      return { ...changed(added), member: memberOf(added.member) };
    },
    memberUpdate: async ({ ID, peerURLs }, { caller }) => {
      const request = { memberId: ID, peerAddress: addressOf(peerURLs) };
      return changed(await service.run('cluster.memberUpdate', caller, request));
    },
  };
}

/** @throws RequestError `invalid_peer_address` unless there is exactly one URL. */
function addressOf(urls: readonly string[]): string {
  const [url = ''] = urls;
  const address = /^https?:\/\/([^/]+)\/?$/.exec(url)?.[1];
  if (urls.length === 1 && address !== undefined) return address;
  throw new RequestError('invalid_peer_address');
}

/**
 * Returns a function that converts a member to etcd's message, which has URLs instead of addresses.
 */
export function memberConverter({ clientScheme, peerScheme, gateway }: MemberUrls) {
  const urls = (address: string, scheme: Scheme): string[] =>
    address === '' ? [] : [`${scheme}://${address}`];
  return (member: MemberInfo): MessageInitShape<typeof MemberSchema> => ({
    ID: member.memberId,
    name: member.name,
    peerURLs: urls(member.peerAddress, peerScheme),
    // Report no client URL for a member that hasn't started yet, which its empty name indicates.
    clientURLs: urls(member.name === '' ? '' : (gateway ?? member.clientAddress), clientScheme),
    isLearner: member.isLearner,
  });
}
