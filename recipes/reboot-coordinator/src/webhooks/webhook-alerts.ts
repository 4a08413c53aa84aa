import { type Client, DeniedError } from '@lockstep/client';
import { Operator } from '../coordinator/operator.ts';
import { entryOf, keyOf } from '../policy/alerts/alert.ts';
import { type AlertCondition, conditionsIn, subjectOf } from '../policy/alerts/alert-conditions.ts';
import { historyTraitsOf } from '../policy/alerts/history-kinds.ts';
import { keepingOpen, outdatedId } from '../policy/alerts/keep-open.ts';
import {
  type AlertState,
  noAlerts,
  type OpenAlert,
  reconcileAlerts,
  topicOf,
  withOpened,
} from '../policy/alerts/reconcile-alerts.ts';
import type { FleetStatus } from '../policy/diagnosis/status.ts';
import { ifValid } from '../policy/policy-error.ts';
import {
  anyText,
  type FieldsOf,
  listOf,
  optional,
  reader,
  record,
  text,
  texts,
  time,
} from '../policy/records/field-validators.ts';
import { FleetKeys } from '../policy/records/keys.ts';
import type { HistoryEntry, HistoryKind } from '../policy/records/record-types.ts';
import { readFleet } from '../policy/records/stored-policies.ts';
import { recordText } from '../store/fleet-feed.ts';

/** What an alert is about: a host, a group, a version or, with none of them, the fleet. */
type About = Pick<HistoryEntry, 'host' | 'name' | 'group' | 'version'>;

/** An open alert, as stored with the webhook's cursor. 1.6 writes only the ID and what it is about. */
interface StoredAlert extends About {
  /** The ID of the first message about it. */
  readonly id: string;
  readonly at?: number | undefined;
  readonly covers?: readonly string[] | undefined;
  readonly topic?: string | undefined;
  readonly reason?: string | undefined;
  /** The reason in the latest message that called the host unpatched. */
  readonly patchReason?: string | undefined;
}

const storedAlert: FieldsOf<StoredAlert> = {
  id: text,
  host: optional(anyText),
  name: optional(anyText),
  group: optional(anyText),
  version: optional(anyText),
  at: optional(time),
  covers: optional(texts),
  topic: optional(text),
  reason: optional(anyText),
  patchReason: optional(anyText),
};

interface StoredAlerts {
  readonly open?: readonly StoredAlert[] | undefined;
  /** The conditions that are in their grace period, which a new sender must not restart. */
  readonly pending?: readonly { readonly id: string; readonly seenAt: number }[] | undefined;
}

const readCursor = reader<StoredAlerts>('cursor', {
  open: optional(listOf(record(storedAlert))),
  pending: optional(listOf(record({ id: text, seenAt: time }))),
});

/** Each check reads all of the fleet's records. */
export const alertCheckMs = 30_000;
/** How long the coordinator gets to add its own history row for an incident. */
const coordinatorMs = 60_000;
/** How long an open alert suppresses a message that repeats it. */
const repeatAfterMs = 24 * 3_600_000;
/** Bounds the size of the cursor. The newest alert then stands for all further ones. */
const openMax = 500;

/**
 * Applies the fleet's `notifyOn: 'incidents'` to one webhook. History rows open most alerts. An
 * incident that none covers, such as one that has returned, gets an alert from here. The open alerts
 * are stored with the webhook's cursor, so that another sender can take over.
 */
export class WebhookAlerts {
  isEnabled = false;
  /** The hosts whose alert stays open only because they are outdated, with the reason. */
  soleHolds: ReadonlyMap<string | undefined, string> = new Map();
  readonly #client: Client;
  readonly #keys: FleetKeys;
  readonly #kinds: readonly HistoryKind[];
  readonly #operator: Operator;
  #state: AlertState<OpenAlert & StoredAlert> = noAlerts;
  #checkedAt = Number.NEGATIVE_INFINITY;

  /** @param kinds the kinds of messages that the webhook gets. */
  constructor(client: Client, fleet: string, kinds: readonly HistoryKind[]) {
    this.#client = client;
    this.#keys = new FleetKeys(fleet);
    this.#kinds = kinds;
    this.#operator = new Operator(client, { fleet, by: 'coordinator' });
  }

  /** The fields to store with the cursor. */
  get stored(): StoredAlerts {
    const open = this.#state.open.map(({ subject: _, clearSince: __, ...fields }) => fields);
    const covered = new Set(open.flatMap(({ covers }) => covers));
    const pending = [...this.#state.seenAt].flatMap(([id, seenAt]) =>
      covered.has(id) ? [] : { id, seenAt },
    );
    return { ...(open.length > 0 && { open }), ...(pending.length > 0 && { pending }) };
  }

  /** Whether {@link due} can yield anything. */
  get isActive(): boolean {
    return this.isEnabled || this.#state.open.length > 0;
  }

  restore(cursor: string): void {
    const { open = [], pending = [] } = ifValid(() => readCursor(cursor)) ?? {};
    this.#state = {
      open: open.map((one) => ({ ...one, covers: one.covers ?? [], subject: subjectOf(one) })),
      seenAt: new Map(pending.map(({ id, seenAt }) => [id, seenAt])),
      recent: open.flatMap(({ topic, at = 0 }) => (topic === undefined ? [] : { topic, at })),
    };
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
    if (await this.#isRepeat(entry, signal)) return false;
    if (entry.kind !== 'given back') return isAlert(entry);
    // Only a failed or repeatedly canceled attempt makes the host back off.
    const { hosts } = await this.#operator.reader.status({ signal });
    const { request, since = 0 } = hosts.find(({ id }) => id === entry.host) ?? {};
    return (request?.notBefore ?? 0) > since;
  }

  /** A new coordinator doesn't know which incidents its predecessor has reported. */
  async #isRepeat(entry: HistoryEntry, signal: AbortSignal): Promise<boolean> {
    if (entry.kind !== 'stands still' && entry.kind !== 'cannot tell') return false;
    const subject = subjectOf(aboutOf(entry));
    const alert = this.#state.open.find((one) => one.subject === subject);
    if (alert === undefined) return false;
    if (alert.reason === entry.reason && entry.at < (alert.at ?? 0) + repeatAfterMs) return true;
    if (!isAboutPatching(entry)) return false;
    // The message about a hold is never repeated, although every update interrupts its incident.
    // A reason may end with the number of similar incidents.
    const { incidents = [] } = await this.#operator.reader.status({ signal });
    const why = incidents.find(({ id }) => id === outdatedId(entry.host))?.problems[0].why;
    const reasons = [entry.reason, alert.patchReason ?? alert.reason];
    return why !== undefined && reasons.every((one) => one?.startsWith(why));
  }

  /** Opens an alert for a message that has been sent, unless its subject already has one. */
  sent(id: string, entry: HistoryEntry, covers: readonly string[] = []): void {
    if (!this.isEnabled || !isAlert(entry)) return;
    const about = aboutOf(entry);
    const subject = subjectOf(about);
    const { open } = this.#state;
    const known = open.find((one) => one.subject === subject) ?? open[openMax - 1];
    if (known === undefined) {
      const { at, reason } = entry;
      const alert = { id, ...about, at, reason, subject, covers, topic: topicOf(entry) };
      this.#state = withOpened(this.#state, alert, at);
      return;
    }
    const widened = {
      ...known,
      // Starts another day in which `#isRepeat` drops this message.
      at: known.reason === entry.reason ? entry.at : known.at,
      ...(known.subject === subject && isAboutPatching(entry) && { patchReason: entry.reason }),
      covers: [...known.covers, subject, ...covers],
      clearSince: undefined,
    };
    this.#state = { ...this.#state, open: open.map((one) => (one === known ? widened : one)) };
  }

  /** Yields the alerts and resolutions that are due. Each counts as sent once the caller resumes. */
  async *due(signal: AbortSignal): AsyncGenerator<[id: string, entry: HistoryEntry]> {
    const now = this.#client.clock.now();
    if (now < this.#checkedAt + alertCheckMs) return;
    this.#checkedAt = now;
    const status = await this.#operator.reader.status({ signal });
    const { send, resolve, state } = reconcileAlerts(
      this.#conditionsIn(status),
      this.#state,
      status.at,
      'join',
    );
    this.soleHolds = soleHoldsIn(state.open, status);
    // Forget the other problem that opened such an alert, so that its return is no repeat.
    const open = state.open.map((one) => {
      const hold = this.soleHolds.get(one.host);
      return hold === undefined || one.reason?.startsWith(hold)
        ? one
        : { ...one, reason: undefined };
    });
    this.#state = { ...state, open };
    for (const alert of resolve) {
      const { id, host, name, group, version } = alert;
      const about = { host, name, group, version };
      yield [`${id}/resolved`, { kind: 'resolved', at: status.at, by: 'coordinator', ...about }];
      this.#state = { ...this.#state, open: this.#state.open.filter((one) => one !== alert) };
    }
    for (const { alert, covers } of send) {
      // An earlier alert for this incident may have been resolved, so the ID must be a new one.
      const [id, entry] = [
        keyOf(this.#keys, { ...alert, since: status.at }),
        entryOf(alert, status.at),
      ];
      yield [id, entry];
      this.sent(id, entry, covers);
    }
  }

  #conditionsIn(status: FleetStatus): AlertCondition[] {
    const { incidents = [], groups, hosts } = status;
    const byId = new Map(hosts.map((host) => [host.id, host]));
    const conditions = conditionsIn({ incidents, groups, hostOf: (id) => byId.get(id) }).map(
      (one) => {
        const isWanted = this.isEnabled && this.#kinds.includes(one.alert.kind);
        return { ...one, graceMs: isWanted ? one.graceMs + coordinatorMs : Infinity };
      },
    );
    return keepingOpen(conditions, this.#state.open, status);
  }
}

function soleHoldsIn(
  open: readonly (OpenAlert & StoredAlert)[],
  { incidents = [] }: FleetStatus,
): Map<string | undefined, string> {
  const reasons = new Map(incidents.map(({ id, problems }) => [id, problems[0].why]));
  return new Map(
    open.flatMap(({ host, covers }) => {
      const why = reasons.get(outdatedId(host));
      return why !== undefined && covers.length === 1 ? [[host, why]] : [];
    }),
  );
}

function isAboutPatching({ kind, isDown }: HistoryEntry): boolean {
  return kind === 'cannot tell' && isDown !== true;
}

function isAlert({ kind }: HistoryEntry): boolean {
  return historyTraitsOf(kind).alertSubject !== undefined;
}

function aboutOf({ kind, host, name, group, version }: HistoryEntry): About {
  const { alertSubject } = historyTraitsOf(kind);
  if (alertSubject === 'version') return { version };
  return alertSubject === 'host' ? { host, name, group } : { group };
}
