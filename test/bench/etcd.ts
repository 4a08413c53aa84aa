import { etcdArguments } from '../support/etcd/etcd-process.ts';
import { advertisedPeer, at, post, type System } from './clusters.ts';

/** Returns etcd with its default settings: like Lockstep, it syncs every write to disk. */
export function etcd(program = 'etcd'): System {
  return {
    name: 'etcd',
    command(plan) {
      const { name, dataDir: directory, clientAddress: client, peerAddress: peer } = plan;
      const initialCluster = plan.initialCluster.replaceAll('=', '=http://');
      const peerAdvertise = advertisedPeer(plan);
      const member = { name, directory, client, peer, peerAdvertise, initialCluster };
      return [program, ...etcdArguments(member, plan.flags.includes('--cert-file')), ...plan.flags];
    },
    async status(endpoint) {
      const status = await post(endpoint, '/v3/maintenance/status', {});
      const leader = at(status, 'leader');
      return {
        isLeader: leader !== undefined && leader === at(status, 'header', 'member_id'),
        // The JSON gateway omits the field if there is no leader.
        hasLeader: leader !== undefined && leader !== '0',
        revision: Number(at(status, 'header', 'revision') ?? 0),
      };
    },
    async put(endpoint, keys, value) {
      const success = keys.map((key) => ({ requestPut: { key: btoa(key), value: btoa(value) } }));
      await post(endpoint, '/v3/kv/txn', { success });
    },
  };
}
