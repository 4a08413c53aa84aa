/**
 * Compares the incidents with the open alerts. An incident that outlasts its grace period always has
 * an open alert, and an alert stays open as long as any incident that it covers.
 */
import type { Alert } from './alert.ts';
import type { AlertCondition } from './alert-conditions.ts';

export interface OpenAlert {
  readonly id: string;
  /** If set, it covers every incident that involves this host, group or version. */
  readonly subject?: string | undefined;
  /** The conditions that it covered when it last had any, by ID. */
  readonly covers: readonly string[];
  /** Its kind and group, if it counts toward the hourly cap. */
  readonly topic?: string | undefined;
  /** Since when it has covered nothing. */
  readonly clearSince?: number | undefined;
}

export interface AlertState<Open extends OpenAlert = OpenAlert> {
  readonly open: readonly Open[];
  /** When each current condition was first seen, by ID. */
  readonly seenAt: ReadonlyMap<string, number>;
  /** The alerts of the past hour. */
  readonly recent: readonly { readonly topic: string; readonly at: number }[];
}

export interface NewAlert {
  readonly alert: Alert;
  readonly topic: string;
  readonly covers: readonly string[];
}

export interface Reconciled<Open extends OpenAlert> {
  /** Apply {@link withOpened} to the state once each has been sent. */
  readonly send: readonly NewAlert[];
  /** Still in the state. Remove each once its resolution has been sent. */
  readonly resolve: readonly Open[];
  readonly state: AlertState<Open>;
  /** When the result may differ even if the conditions don't. */
  readonly dueAt: number;
}

export const noAlerts: AlertState<never> = { open: [], seenAt: new Map(), recent: [] };

/** How long an alert must cover nothing, so that a flapping host doesn't resolve and reopen it. */
export const clearMs = 30_000;
/** The cap for each kind and group, because a network or repository outage affects every host. */
const alertsPerHourMax = 10;
const hourMs = 3_600_000;

/**
 * @param beyondCap what happens to an incident that begins after the hourly cap was reached. `join`:
 * the newest open alert of its topic covers it, or it gets one if there is none. `wait`: it gets its
 * alert in the next hour.
 */
export function reconcileAlerts<Open extends OpenAlert>(
  conditions: readonly AlertCondition[],
  before: AlertState<Open>,
  now: number,
  beyondCap: 'join' | 'wait',
): Reconciled<Open> {
  const seenAt = new Map(conditions.map(({ id }) => [id, before.seenAt.get(id) ?? now]));
  const recent = before.recent.filter(({ at }) => now < at + hourMs);
  const incidents = new Incidents(conditions);
  const covers = new Map(before.open.map((alert) => [alert, incidents.coveredBy(alert)]));
  const covered = new Set([...covers.values()].flat());

  const planned: { alert: Alert; topic: string; covers: string[]; others: number }[] = [];
  let dueAt = Number.POSITIVE_INFINITY;
  for (const { id, incident, graceMs, alert } of conditions) {
    if (covered.has(id)) continue;
    const since = seenAt.get(id) ?? now;
    if (now < since + graceMs) {
      dueAt = Math.min(dueAt, since + graceMs);
      continue;
    }
    const ids = incidents.conditionsOf(incident);
    for (const one of ids) covered.add(one);
    const topic = topicOf(alert);
    const isOfTopic = (one: { readonly topic?: string | undefined }): boolean =>
      one.topic === topic;
    const isCapped = [...recent, ...planned].filter(isOfTopic).length >= alertsPerHourMax;
    const next = isCapped ? planned.findLast(isOfTopic) : undefined;
    if (isCapped && next === undefined && beyondCap === 'wait') continue;
    const last = isCapped ? before.open.findLast(isOfTopic) : undefined;
    const joined = next?.covers ?? (last && covers.get(last));
    if (next !== undefined) next.others++;
    if (joined !== undefined) joined.push(...ids);
    else
      planned.push({
        alert: { ...alert, since: alert.since ?? since },
        topic,
        covers: ids,
        others: 0,
      });
  }

  const open = [...covers].map(([alert, ids]) =>
    ids.length > 0
      ? { ...alert, covers: ids, clearSince: undefined }
      : { ...alert, clearSince: alert.clearSince ?? now },
  );
  const resolveAt = ({ clearSince = Infinity }: OpenAlert): number => clearSince + clearMs;
  return {
    send: planned.map(({ alert, others, ...rest }) => {
      const more = others === 0 ? '' : ` (and ${others} more like this)`;
      return { ...rest, alert: { ...alert, reason: `${alert.reason}${more}` } };
    }),
    resolve: open.filter((alert) => now >= resolveAt(alert)),
    state: { open, seenAt, recent },
    dueAt: Math.min(dueAt, ...open.map(resolveAt).filter((at) => at > now)),
  };
}

export function withOpened<Open extends OpenAlert>(
  state: AlertState<Open>,
  alert: Open & { readonly topic: string },
  at: number,
): AlertState<Open> {
  return {
    ...state,
    open: [...state.open, alert],
    recent: [...state.recent, { topic: alert.topic, at }],
  };
}

/** Outages have a cap of their own, so that a wave of unpatched hosts can't hide one. */
export function topicOf({
  kind,
  group = '',
  isDown,
}: Pick<Alert, 'kind' | 'group' | 'isDown'>): string {
  return `${kind}/${group}${isDown === true ? '/down' : ''}`;
}

/** Finds the conditions that belong together. */
class Incidents {
  /** The IDs of each incident's conditions. */
  readonly #conditions = new Map<string, string[]>();
  /** The incidents that each condition's ID or subject leads to. */
  readonly #byKey = new Map<string, string[]>();

  constructor(conditions: readonly AlertCondition[]) {
    const add = (map: Map<string, string[]>, key: string, value: string): unknown =>
      map.get(key)?.push(value) ?? map.set(key, [value]);
    for (const { id, incident, subjects } of conditions) {
      add(this.#conditions, incident, id);
      for (const key of [id, ...subjects]) add(this.#byKey, key, incident);
    }
  }

  conditionsOf(incident: string): string[] {
    return [...(this.#conditions.get(incident) ?? [])];
  }

  /** Returns all conditions of the incidents that an alert covers any part of. */
  coveredBy({ subject, covers }: OpenAlert): string[] {
    const keys = subject === undefined ? covers : [subject, ...covers];
    const incidents = new Set(keys.flatMap((key) => this.#byKey.get(key) ?? []));
    return [...incidents].flatMap((incident) => this.conditionsOf(incident));
  }
}
