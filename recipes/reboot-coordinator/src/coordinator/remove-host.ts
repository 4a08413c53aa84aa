import { type CallOptions, compare, op } from '@lockstep/client';
import { invalid } from '@lockstep/client/internal';
import { blame } from '../policy/blocks/blame.ts';
import { ifValid } from '../policy/policy-error.ts';
import { readHostOf } from '../policy/records/record-validators.ts';
import { decodeHost } from '../policy/records/stored-host.ts';
import { recordText } from '../store/fleet-feed.ts';
import type { FleetStore } from '../store/fleet-store.ts';

export interface HostRemoval {
  readonly host: string;
  readonly reason: string;
  readonly by: string;
  /** The revision of the record, to remove the host only if it is unchanged. */
  readonly revision?: number | undefined;
}

/**
 * Deletes a host's record and releases its slot. Any pause remains, because an operator may be
 * repairing the host.
 * @returns false if the record doesn't exist or has changed since `revision`.
 */
export async function removeHost(
  store: FleetStore,
  { host, reason: why, by, revision }: HostRemoval,
  call: CallOptions,
): Promise<boolean> {
  const { client, keys, clock } = store;
  for (;;) {
    const kv = await client.get(keys.host(host), call);
    if (kv === undefined) return false;
    if (revision !== undefined && kv.modRevision !== revision) return false;
    // An invalid record prevents all grants, so it must be possible to remove one.
    const record = ifValid(() => readHostOf(host, recordText(kv)));
    const { name, group, slot } = record ?? {};
    const guard = await client.get(keys.guard, call);
    const isPaused = (await client.get(keys.hostPause(host), call)) !== undefined;
    const pause = `it stays paused until you run: lockstep reboot resume --host ${host}`;
    const reason = [why, isPaused ? pause : ''].filter((text) => text !== '').join('; ');
    const at = clock.now();
    const isAlive = (await client.get(keys.alive(host), call)) !== undefined;
    const failure =
      record &&
      ifValid(() => blame(decodeHost(record), { kind: 'removed', isAlive }, { at, isPaused }));
    const pace = JSON.stringify({ releasedAt: at });
    const reply = await client.txn(
      {
        // Check and rewrite the guard key so that concurrent grants fail, because removing a host
        // can shrink a percentage limit.
        compare: [
          compare.modRevision(keys.host(host), '=', kv.modRevision),
          compare.modRevision(keys.guard, '=', guard?.modRevision ?? 0),
        ],
        success: [
          ...[keys.host(host), keys.now(host), keys.alive(host)].map((key) => op.delete(key)),
          op.put(keys.guard, guard?.value ?? '0'),
          ...(slot === undefined || group === undefined
            ? []
            : [op.put(keys.pace(group), pace), op.put(keys.fleetPace, pace)]),
          ...(record && failure ? [store.failureRow(record, failure)] : []),
          store.historyRow({
            kind: 'decommissioned',
            at,
            by,
            host,
            name,
            group,
            grant: slot?.id,
            reason,
          }),
        ],
      },
      call,
    );
    if (reply.succeeded) return true;
  }
}

export function unknownHost(host: string): Error {
  return invalid(`unknown host ${JSON.stringify(host)}; "lockstep reboot status" lists all hosts`);
}
