import { type CallOptions, compare, type Operation, op } from '@lockstep/client';
import { failuresText, groupRemedy } from '../policy/blocks/failure-text.ts';
import { nextUnblock } from '../policy/blocks/unblock-packages.ts';
import type { Fleet } from '../policy/fleet/fleet.ts';
import { encodeBlock, summarizeFailures } from '../policy/records/blocks-and-halts.ts';
import { packagesText, updateName } from '../policy/records/package-lists.ts';
import type { FailureRecord } from '../policy/records/record-types.ts';
import type { FleetStore } from '../store/fleet-store.ts';

/** The records of a fleet at one revision. */
export interface FleetSnapshot {
  readonly fleet: Fleet;
  readonly revision: number;
}

/**
 * Records one pending version block or halted rollout, so that it outlasts its failures, or
 * unblocks one set of packages. Versions come first, because lifting a halt deletes
 * its group's failures.
 * @returns the revision at which to check again; undefined if nothing is pending.
 */
export async function writeBlockOrHalt(
  store: FleetStore,
  seen: FleetSnapshot,
  call: CallOptions,
): Promise<number | undefined> {
  return (
    (await writeVersionBlock(store, seen, call)) ??
    (await writeHalt(store, seen, call)) ??
    writeUnblock(store, seen, call)
  );
}

export async function writeVersionBlock(
  { client, keys, clock }: FleetStore,
  { fleet, revision }: FleetSnapshot,
  call: CallOptions,
): Promise<number | undefined> {
  const { versions, blockedVersions } = fleet;
  const version = [...blockedVersions].find(
    (one) => versions.blockOf(one, 0) !== versions.recorded.get(one),
  );
  if (version === undefined) return undefined;
  const key = keys.versionPause(version);
  const hold = encodeBlock(versions.blockOf(version, clock.now()), versions.paused.get(version));
  // An operator may have paused or resumed the version in the meantime.
  const unchanged = [key, { prefix: keys.allFailures }];
  const reply = await client.txn(
    {
      compare: unchanged.map((range) => compare.modRevision(range, '<', revision + 1)),
      success: [op.put(key, JSON.stringify(hold))],
    },
    call,
  );
  return reply.succeeded ? reply.header.revision : revision + 1;
}

/**
 * Returns the write that keeps a failure from blocking its version again. The failure may still
 * count toward halting its group's rollout.
 */
export function clearFailureOp(
  fleet: Fleet,
  key: string,
  failure: FailureRecord,
): Operation<unknown> {
  const { version: _, ...rest } = failure;
  return fleet.group(failure.group).countsTowardHalt(failure)
    ? op.put(key, JSON.stringify(rest))
    : op.delete(key);
}

async function writeUnblock(
  store: FleetStore,
  { fleet, revision }: FleetSnapshot,
  call: CallOptions,
): Promise<number | undefined> {
  const { client, keys, clock } = store;
  const at = clock.now();
  const unblock = clock.fault === undefined ? nextUnblock(fleet, at) : undefined;
  if (unblock === undefined) return undefined;
  const { version, packages, host, block } = unblock;
  const key = keys.versionPause(version);
  const pause = fleet.versions.paused.get(version);
  const hold = block === undefined ? pause : encodeBlock(block, pause);
  const cleared = [...(block === undefined ? fleet.groups.values() : [])].flatMap((group) =>
    [...group.failures]
      .filter(([, failure]) => failure.version === version)
      .map(([id, failure]) => clearFailureOp(fleet, keys.failure(group.name, id), failure)),
  );
  const name = fleet.hosts.get(host)?.record.name ?? host;
  const reason = `${name} has passed a canary period with ${packagesText(packages)}`;
  const unchanged = [key, keys.host(host), { prefix: keys.allFailures }];
  const reply = await client.txn(
    {
      compare: [
        // An operator may have resumed the version in the meantime.
        compare.exists(key),
        ...unchanged.map((range) => compare.modRevision(range, '<', revision + 1)),
      ],
      success: [
        hold === undefined ? op.delete(key) : op.put(key, JSON.stringify(hold)),
        ...cleared,
        store.historyRow({
          kind: 'resumed',
          at,
          by: 'coordinator',
          version: updateName(packages),
          reason,
        }),
      ],
    },
    call,
  );
  return reply.succeeded ? reply.header.revision : revision + 1;
}

async function writeHalt(
  store: FleetStore,
  { fleet, revision }: FleetSnapshot,
  call: CallOptions,
): Promise<number | undefined> {
  const { client, keys, clock } = store;
  const due = [...fleet.groups.values()].find((one) => !one.hasRecordedHalt && one.isHalted);
  if (due === undefined) return undefined;
  const { name: group, haltFailures } = due;
  const halt = summarizeFailures(haltFailures, clock.now());
  const [at, reason] = [
    halt.at,
    `${failuresText(fleet, halt)}; ${groupRemedy(fleet, group, halt)}`,
  ];
  const row = store.historyRow({ kind: 'breaker open', at, by: 'coordinator', group, reason });
  const key = keys.halt(group);
  const reply = await client.txn(
    {
      compare: [compare.missing(key), compare.exists({ prefix: keys.failures(group) })],
      success: [op.put(key, JSON.stringify(halt)), row],
    },
    call,
  );
  return reply.succeeded ? reply.header.revision : revision + 1;
}
