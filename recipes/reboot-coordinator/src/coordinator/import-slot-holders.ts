import { type CallOptions, compare, type KeyValue, type Operation, op } from '@lockstep/client';
import { invalid } from '@lockstep/client/internal';
import type { HostRecord } from '../policy/records/record-types.ts';
import { hostJson } from '../policy/records/stored-spellings.ts';
import type { FleetStore } from '../store/fleet-store.ts';
import { checkedGroup, checkedId } from '../store/validate-names.ts';

/** A group from another reboot coordinator, such as locksmith or airlock. */
export interface HoldersToImport {
  readonly group: string;
  /** The number of slots. A value of 0 or less is imported as a paused group with a limit of 1. */
  readonly max: number;
  readonly holders: readonly { readonly id: string; readonly name?: string | undefined }[];
  /** The other coordinator's name, which is recorded in the history. */
  readonly from: string;
}

export interface ImportOutcome {
  /** Whether the import declared the group. An existing group keeps its policy. */
  readonly isDeclared: boolean;
  /** Whether the import paused the group because `max` was below 1. */
  readonly isPaused: boolean;
  /** The IDs of the hosts that were imported as slot holders. */
  readonly imported: readonly string[];
  /** The IDs of hosts that already had a record, which was left unchanged. */
  readonly known: readonly string[];
}

/** Each host needs two operations, and a transaction has at most 128. */
const hostsPerTransaction = 40;

type Import = HoldersToImport & { readonly by: string };

/**
 * Declares the group unless it exists, and records the holders as FleetLock hosts that are
 * rebooting. Does not overwrite records. Concurrent grants that were decided without the imported
 * slots fail.
 * @throws InvalidError when a name or an ID is invalid, or any client error.
 */
export function importHolders(
  store: FleetStore,
  what: Import,
  call: CallOptions = {},
): Promise<ImportOutcome> {
  return inBatches(what, (holders) => importBatch(store, { ...what, holders }, call));
}

/**
 * Returns the result that {@link importHolders} would have, without writing anything.
 * @throws the same errors.
 */
export function previewImport(
  store: FleetStore,
  what: HoldersToImport,
  call: CallOptions = {},
): Promise<ImportOutcome> {
  return inBatches(
    what,
    async (holders) => (await planImport(store, { ...what, holders }, call)).outcome,
  );
}

async function inBatches(
  { group, max, holders }: HoldersToImport,
  run: (some: HoldersToImport['holders']) => Promise<ImportOutcome>,
): Promise<ImportOutcome> {
  checkedGroup(group);
  for (const { id } of holders) checkedId(id);
  if (!Number.isSafeInteger(max)) throw invalid(`max is ${max}; it must be a whole number`);
  const outcomes: ImportOutcome[] = [];
  let at = 0;
  do {
    outcomes.push(await run(holders.slice(at, at + hostsPerTransaction)));
    at += hostsPerTransaction;
  } while (at < holders.length);
  return {
    isDeclared: outcomes.some(({ isDeclared }) => isDeclared),
    isPaused: outcomes.some(({ isPaused }) => isPaused),
    imported: outcomes.flatMap(({ imported }) => imported),
    known: outcomes.flatMap(({ known }) => known),
  };
}

interface ImportPlan {
  readonly guard: KeyValue | undefined;
  readonly policy: KeyValue | undefined;
  readonly pause: KeyValue | undefined;
  readonly fresh: HoldersToImport['holders'];
  readonly outcome: ImportOutcome;
}

async function planImport(
  { client, keys }: FleetStore,
  { group, max, holders }: HoldersToImport,
  call: CallOptions,
): Promise<ImportPlan> {
  const guard = await client.get(keys.guard, call);
  const policy = await client.get(keys.group(group), call);
  const pause = await client.get(keys.groupPause(group), call);
  const records = await Promise.all(holders.map(({ id }) => client.get(keys.host(id), call)));
  const fresh = holders.filter((_, at) => records[at] === undefined);
  const known = holders.filter((_, at) => records[at] !== undefined);
  const isDeclared = policy === undefined;
  return {
    guard,
    policy,
    pause,
    fresh,
    outcome: {
      isDeclared,
      isPaused: isDeclared && max < 1 && pause === undefined,
      imported: fresh.map(({ id }) => id),
      known: known.map(({ id }) => id),
    },
  };
}

async function importBatch(
  store: FleetStore,
  what: Import,
  call: CallOptions,
): Promise<ImportOutcome> {
  const { client, keys, clock } = store;
  const { group, max, from, by } = what;
  for (;;) {
    const { guard, policy, pause, fresh, outcome } = await planImport(store, what, call);
    const { isDeclared, isPaused } = outcome;
    const at = clock.now();
    const grants = Number(guard?.value ?? 0);
    const success: Operation<unknown>[] = [op.put(keys.guard, String(grants + fresh.length))];
    const reason = `imported from ${from}`;
    if (isDeclared) {
      const text = JSON.stringify({ limit: { count: Math.max(1, max) } });
      success.push(op.put(keys.group(group), text));
      success.push(
        store.historyRow({ kind: 'group set', at, by, group, reason: `${reason}: ${text}` }),
      );
    }
    if (isPaused) {
      const why = `${reason}, where its limit was ${max}`;
      success.push(op.put(keys.groupPause(group), JSON.stringify({ by, reason: why, at })));
      success.push(store.historyRow({ kind: 'paused', at, by, group, reason: why }));
    }
    for (const [index, { id, name }] of fresh.entries()) {
      const slotId = String(grants + index + 1);
      const record: HostRecord = {
        id,
        group,
        name,
        via: 'fleetlock',
        state: 'rebooting',
        since: at,
        request: { at, reason, isAsking: false },
        slot: { id: slotId, at, startBy: at },
      };
      success.push(op.put(keys.host(id), hostJson(record)));
      const about = { host: id, name, group, grant: slotId, reason };
      success.push(store.historyRow({ kind: 'imported', at, by, ...about }));
    }
    const reply = await client.txn(
      {
        compare: [
          compare.modRevision(keys.guard, '=', guard?.modRevision ?? 0),
          compare.modRevision(keys.group(group), '=', policy?.modRevision ?? 0),
          compare.modRevision(keys.groupPause(group), '=', pause?.modRevision ?? 0),
          ...fresh.map(({ id }) => compare.missing(keys.host(id))),
        ],
        success,
      },
      call,
    );
    if (reply.succeeded) return outcome;
  }
}
