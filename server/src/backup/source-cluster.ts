/** Identifies the cluster that a backup came from, and checks whether it is still running. */
import { once } from 'node:events';
import { WebSocket } from 'ws';
import { fieldsOf } from '../core/base/fields-of.ts';
import { Machine } from '../core/state-machine.ts';
import { MachineRestorer } from '../core/state-restorer.ts';
import { readBackup } from './backup-file.ts';

export interface SourceCluster {
  /** Its ID, and those of the clusters that it was restored from. */
  readonly lineage: readonly string[];
  /** The members' client addresses. Empty for an etcd snapshot. */
  readonly endpoints: readonly string[];
  readonly isAuthEnabled: boolean;
}

const probeMsMax = 5_000;
const heartbeatBytesMax = 1024 * 1024;

/** @throws BackupError if the file is corrupt; Error if it cannot be read. */
export function sourceClusterOf(file: string): SourceCluster {
  const restorer = new MachineRestorer(new Machine(), 'check');
  const { header } = readBackup(file, (chunk) => restorer.push(chunk));
  const { members, history, auth } = restorer.finish();
  return {
    lineage: [header.clusterId, ...history.formerClusterIds],
    endpoints: members.list().flatMap(({ clientAddress }) => clientAddress || []),
    isAuthEnabled: auth.state.enabled,
  };
}

/**
 * Returns whether this cluster, or another one restored from the same data, answers at an address.
 */
export async function isServingAt({ lineage }: SourceCluster, address: string): Promise<boolean> {
  const answers = await Promise.all(
    ['wss', 'ws'].map((scheme) => lineageAt(`${scheme}://${address}/v1/ws`).catch(() => [])),
  );
  return lineage.some((id) => answers.flat().includes(id));
}

/**
 * Reads the heartbeat that opens every connection. The certificate isn't verified, because its CA
 * may be lost. That is safe: nothing is sent, and a forged answer can only prevent a restore.
 */
async function lineageAt(url: string): Promise<unknown[]> {
  const socket = new WebSocket(url, { rejectUnauthorized: false, maxPayload: heartbeatBytesMax });
  socket.on('error', () => {});
  const timer = setTimeout(() => socket.emit('error', new Error('timed out')), probeMsMax);
  try {
    const [frame] = await once(socket, 'message');
    const { clusterId, formerClusterIds } = fieldsOf(fieldsOf(JSON.parse(String(frame))).params);
    return [clusterId, formerClusterIds].flat();
  } finally {
    clearTimeout(timer);
    socket.terminate();
  }
}
