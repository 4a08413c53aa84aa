/** Lets a member that was replaced at its own address join again without the help of a person. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { oldFilesOf, setAside } from '../backup/old-files.ts';
import type { MemberConfig } from '../config/config.ts';
import { type ClusterMember, lookUpCluster } from '../member/membership/cluster-lookup.ts';
import { identityFile } from '../storage/data-directory.ts';
import { mustBeReplaced } from '../storage/errors.ts';
import { type DataHost, recover } from './data.ts';

const answerMsMax = 3_000;

/**
 * Called after an error of a member. If its data cannot be used any more, and `lockstep member replace` was run for
 * it, moves its files to the subdirectory `old` and creates the data directory of the new member.
 * @param addresses the peer addresses of all members.
 * @returns true if the member can be started again.
 */
export async function prepareSuccessor(
  error: Error,
  config: MemberConfig,
  host: DataHost,
  addresses: readonly string[],
): Promise<boolean> {
  if (!mustBeReplaced(error)) return false;
  const successor = await successorOf(config, host, addresses);
  if (successor === undefined) return false;
  const { dataDir } = config;
  const keptAt = oldFilesOf(dataDir);
  if (existsSync(join(keptAt, identityFile))) {
    const sentence = `${keptAt} has the files of an earlier repair: move it away, then start the member again`;
    host.log.process('recovered', sentence);
    return false;
  }
  setAside(dataDir);
  const { wal } = await recover(config, host, successor);
  await new Promise<void>((closed) => wal.close(closed));
  const sentence = `the cluster has replaced this member: its files are in ${keptAt}, and it joins as a new member`;
  host.log.process('recovered', sentence);
  return true;
}

/** Returns the new member that waits for its first start at the address of this member. */
async function successorOf(
  config: MemberConfig,
  { clock, network, bound }: DataHost,
  addresses: readonly string[],
): Promise<ClusterMember | undefined> {
  const { name } = config;
  const peerAddress = bound(config.peerAdvertise);
  const others = addresses.filter((address) => address !== peerAddress);
  if (others.length === 0) return undefined;
  return new Promise((resolve) => {
    const lookup = { addresses: others, peerAddress, name, timeoutMs: answerMsMax };
    lookUpCluster({ network, clock }, lookup, (_, found) => resolve(found));
  });
}

/** The member has stopped, and its data directory is now that of its successor. */
export class SuccessorError extends Error {
  override readonly name = 'SuccessorError';

  constructor(cause: Error) {
    super('the cluster has replaced this member: start it once more, and it joins as the new one', {
      cause,
    });
  }
}
