import { type Command, type CommandKind, commands } from '../commands/command.ts';
import { versionOf } from '../messages/log-codec.ts';

/**
 * The cluster version is a replicated number that defines the meaning of commands and the format of
 * the state. The leader raises the version through the log when every member supports the next one;
 * the version never decreases. So members with different builds never interpret an entry
 * differently.
 */

/** An inclusive range of cluster versions, each from 1 to 255. */
export interface VersionRange {
  readonly lowest: number;
  readonly highest: number;
}

export interface Build {
  readonly versions: VersionRange;
  /**
   * Returns the lowest cluster version that permits the command. Depends on the whole command,
   * because a new field of an old command needs a new version too.
   * @param available the current cluster version, which decides about dispensable fields.
   */
  firstVersionOf(command: Command, available?: number): number;
  /**
   * How many keys a command processes before it may yield to the event loop. Must be the same for
   * all builds in a cluster.
   */
  readonly keysPerStep: number;
}

/** Introduced the automatic promotion of learners, and the refusal to register removed members. */
export const promotionsSince = 2;

/** Introduced auth: its table in the state, and the auth info of commands. */
export const authVersion = 2;

/** From this version, a full reply table evicts clients of the user who has the most. */
export const perUserEvictionSince = 4;

/** Introduced per-user lease limits. Each lease records its user. */
export const leaseUserSince = 4;

/** Introduced history IDs. */
export const historyVersion = 4;

/** Introduced linearizable reads that do not wait for a long command in progress. */
export const longCommandsSince = 4;

/** Introduced the time and the author of each write. */
export const writeOriginSince = 5;

/** Introduced the archive of compacted versions. */
export const archiveSince = 5;

/** Introduced the rejection of writes that were not validated against their schema. */
export const schemasSince = 5;

/** Introduced the list of recent terms, and monotonic write timestamps. */
export const epochsVersionMin = 6;

/** Introduced the commands that erase earlier values. */
export const erasureSince = 6;

/** Introduced snapshot chunks of up to 16 MiB. */
export const largeValuesSince = 6;

/** From this version, advancing the revision archives the history instead of discarding it. */
export const advanceArchivesSince = 7;

/** From this version, whoever may read and write a whole folder may read its schema. */
export const ownSchemasSince = 8;

/** Introduced range deletes that keep queue entries. */
export const keptEntriesSince = 8;

/** Introduced the rejection of puts that conflict with an imported document. */
export const documentChecksSince = 8;

export const thisBuild: Build = {
  versions: { lowest: 1, highest: keptEntriesSince },
  firstVersionOf: (command, available = 1) => {
    const { type } = command;
    if (type === 'txn') return versionOf({ type, request: command }, available);
    const { since, message }: CommandKind = commands[type];
    return Math.max(since, message?.versionOf(command, available) ?? since);
  },
  keysPerStep: 500,
};

/**
 * The member must not join, because its build does not support the cluster version. The message is
 * for the operator.
 */
export class ClusterVersionError extends Error {
  override readonly name = 'ClusterVersionError';
}

/**
 * Returns why the build does not support the cluster version and what to do, or undefined if it
 * does.
 * @param whose the subject of the sentence.
 */
export function unsupportedReason(
  { lowest, highest }: VersionRange,
  version: number,
  whose = 'this build',
): string | undefined {
  const range = lowest === highest ? `version ${lowest}` : `versions ${lowest} to ${highest}`;
  const both = `the cluster is at version ${version}, but ${whose} supports only ${range}`;
  if (version > highest) {
    return (
      `${both}. A cluster cannot be downgraded, because its log and snapshots may ` +
      'contain data that older builds cannot read. Run the same build as the other ' +
      'members or a newer one, and do not set a lower --cluster-version-max'
    );
  }
  if (version < lowest) {
    return (
      `${both}. First upgrade every member to a build that supports both ${version} and ` +
      `${lowest}, wait for the cluster to reach the newer version, and then upgrade to this build`
    );
  }
  return undefined;
}

/** @throws ClusterVersionError if the range does not include `version`. */
export function checkSupported(versions: VersionRange, version: number): void {
  const reason = unsupportedReason(versions, version);
  if (reason !== undefined) throw new ClusterVersionError(reason);
}
