import { type Client, DeniedError } from '@lockstep/client';
import { Operator } from '../../coordinator/operator.ts';
import { firstOf } from '../../policy/diagnosis/host-problems.ts';
import type { FleetStatus } from '../../policy/diagnosis/status.ts';
import { ifValid } from '../../policy/policy-error.ts';
import {
  anyText,
  type FieldsOf,
  listOf,
  optional,
  reader,
  record,
  text,
} from '../../policy/records/field-validators.ts';
import { FleetKeys } from '../../policy/records/keys.ts';
import type { HistoryEntry, HistoryKind } from '../../policy/records/record-types.ts';
import { readFleet } from '../../policy/records/stored-policies.ts';
import { recordText } from '../../store/fleet-feed.ts';

/**
 * A host, a group, a version or, with none of them, the fleet, that was reported as needing
 * attention.
 */
interface OpenAlert extends Pick<HistoryEntry, 'host' | 'name' | 'group' | 'version'> {
  /** The ID of the first message about it. */
  readonly id: string;
}

const openAlert: FieldsOf<OpenAlert> = {
  id: text,
  host: optional(anyText),
  name: optional(anyText),
  group: optional(anyText),
  version: optional(anyText),
};
const readCursor = reader<{ open: OpenAlert[] }>('cursor', { open: listOf(record(openAlert)) });

const hostKinds: readonly HistoryKind[] = [
  'failed',
  'overdue',
  'given back',
  'id in use twice',
  'quarantined',
  'cannot tell',
  'long wait',
];
const groupKinds: readonly HistoryKind[] = ['breaker open', 'stands still', 'unknown group'];

/** Each check reads all of the fleet's records. */
export const resolutionCheckMs = 30_000;
/** Bounds the size of the cursor. Further alerts are sent, but their resolution is not. */
const openMax = 500;

/**
 * Applies the fleet's `notifyOn: 'incidents'` to one webhook. The alerts that await their
 * resolution are stored with the webhook's cursor, so that another sender can take over.
 */
export class IncidentFilter {
  isEnabled = false;
  open: readonly OpenAlert[] = [];
  readonly #client: Client;
  readonly #keys: FleetKeys;
  readonly #operator: Operator;
  #checkedAt = Number.NEGATIVE_INFINITY;
  /** The alerts that had cleared at the previous check. */
  #cleared: readonly OpenAlert[] = [];

  constructor(client: Client, fleet: string) {
    this.#client = client;
    this.#keys = new FleetKeys(fleet);
    this.#operator = new Operator(client, { fleet, by: 'coordinator' });
  }

  restore(cursor: string): void {
    this.open = ifValid(() => readCursor(cursor).open) ?? [];
  }

  /** If the policy can't be read, the webhook gets every message. */
  async readPolicy(signal: AbortSignal): Promise<void> {
    const kv = await this.#client.get(this.#keys.fleet, { signal }).catch((error: unknown) => {
      if (!(error instanceof DeniedError)) throw error;
      return undefined;
    });
    this.isEnabled = (kv && ifValid(() => readFleet(recordText(kv)).notifyOn)) === 'incidents';
  }

  async accepts(entry: HistoryEntry, signal: AbortSignal): Promise<boolean> {
    if (!this.isEnabled) return true;
    if (entry.kind !== 'given back') return subjectOf(entry) !== undefined;
    // Only a failed or repeatedly canceled attempt makes the host back off.
    const { hosts } = await this.#operator.status({ signal });
    const { request, since = 0 } = hosts.find(({ id }) => id === entry.host) ?? {};
    return (request?.notBefore ?? 0) > since;
  }

  sent(id: string, entry: HistoryEntry): void {
    const subject = subjectOf(entry);
    if (!this.isEnabled || subject === undefined || this.open.length >= openMax) return;
    const isKnown = this.open.some(
      ({ host, group, version }) =>
        host === subject.host && group === subject.group && version === subject.version,
    );
    if (!isKnown) this.open = [...this.open, { id, ...subject }];
  }

  /** Yields the alerts that have cleared in two checks in a row, and forgets each one afterward. */
  async *resolutions(signal: AbortSignal): AsyncGenerator<[id: string, entry: HistoryEntry]> {
    const now = this.#client.clock.now();
    if (this.open.length === 0 || now < this.#checkedAt + resolutionCheckMs) return;
    this.#checkedAt = now;
    const status = await this.#operator.status({ signal });
    const before = this.#cleared;
    this.#cleared = this.open.filter((alert) => !needsAttention(alert, status));
    for (const alert of this.#cleared.filter((one) => before.includes(one))) {
      const { id, ...subject } = alert;
      yield [`${id}/resolved`, { kind: 'resolved', at: status.at, by: 'coordinator', ...subject }];
      this.open = this.open.filter((one) => one !== alert);
    }
  }
}

/** Returns undefined for a routine entry. */
function subjectOf({
  kind,
  host,
  name,
  group,
  version,
}: HistoryEntry): Omit<OpenAlert, 'id'> | undefined {
  if (kind === 'version blocked') return { version };
  if (hostKinds.includes(kind)) return { host, name, group };
  return groupKinds.includes(kind) ? { group } : undefined;
}

function needsAttention({ host, group, version }: OpenAlert, status: FleetStatus): boolean {
  const { incidents = [], hosts, groups, paused } = status;
  if (version !== undefined) return incidents.some((one) => one.version === version);
  const symptoms = incidents.flatMap(({ problems }) => problems);
  if (host !== undefined) {
    // A retry that is in progress has not succeeded yet.
    if (firstOf(hosts.find(({ id }) => id === host)?.problems, 'gave-back')) return true;
    return symptoms.some((one) => one.of === 'host' && one.host === host);
  }
  // The coordinator pauses the fleet after a restore.
  if (group === undefined) return paused?.by === 'coordinator';
  const { policy, standstill } = groups.find(({ name }) => name === group) ?? {};
  return (
    policy === undefined || standstill !== undefined || symptoms.some((one) => one.group === group)
  );
}
