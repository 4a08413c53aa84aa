import { type Client, compare, op } from '@lockstep/client';
import { type Alert, entryOf, keyOf } from '../policy/alerts/alert.ts';
import { conditionsIn } from '../policy/alerts/alert-conditions.ts';
import { noticesIn } from '../policy/alerts/notices.ts';
import {
  type AlertState,
  noAlerts,
  reconcileAlerts,
  withOpened,
} from '../policy/alerts/reconcile-alerts.ts';
import { diagnoseGroups, fleetProblems } from '../policy/diagnosis/group-and-fleet-problems.ts';
import { incidentsIn } from '../policy/diagnosis/incidents.ts';
import type { Fleet } from '../policy/fleet/fleet.ts';
import type { Circumstances } from '../policy/rules/decision-inputs.ts';

/** The minimum interval between scans for new alerts. Each one visits all hosts. */
const checkEveryMs = 10_000;

/** Adds a history row for each incident that has none of its own, so that webhooks send it. */
export class AlertRecorder {
  readonly #client: Client;
  #state: AlertState = noAlerts;
  /** The keys of the current notices that the history is known to have. */
  #noticed: ReadonlySet<string> = new Set();
  #checkedAt = 0;
  /** When {@link write} must be called again if no record changes. */
  dueAt = Number.POSITIVE_INFINITY;

  constructor(client: Client) {
    this.#client = client;
  }

  /**
   * Adds history rows for new alerts, if a scan is due.
   * @returns the number of rows written.
   */
  async write(fleet: Fleet, context: Circumstances, signal: AbortSignal): Promise<number> {
    const { now } = context;
    this.dueAt = this.#checkedAt + checkEveryMs;
    if (now < this.dueAt && now >= this.#checkedAt) return 0;
    this.#checkedAt = now;
    const [ofFleet, all] = [fleetProblems(fleet, context), diagnoseGroups(fleet, context)];
    const conditions = conditionsIn({
      incidents: incidentsIn(fleet, ofFleet, all),
      groups: all.map(({ group: { name, policy }, ofGroup }) => ({
        name,
        policy,
        problems: ofGroup,
      })),
      hostOf: (id) => fleet.hosts.get(id)?.record,
    }).filter(({ isAnnounced }) => !isAnnounced);
    const { send, resolve, state, dueAt } = reconcileAlerts(conditions, this.#state, now, 'wait');
    // The history has no resolutions. Each webhook's sender reports those for its own alerts.
    this.#state = { ...state, open: state.open.filter((alert) => !resolve.includes(alert)) };
    this.dueAt = dueAt;

    let rows = 0;
    const record = async (alert: Alert): Promise<string> => {
      const key = keyOf(fleet.keys, alert);
      const put = op.put(key, JSON.stringify(entryOf(alert, now)));
      const reply = await this.#client.txn(
        { compare: [compare.missing(key)], success: [put] },
        { signal },
      );
      if (reply.succeeded) rows++;
      return key;
    };
    for (const { alert, ...open } of send)
      this.#state = withOpened(this.#state, { ...open, id: await record(alert) }, now);
    const noticed = new Set<string>();
    for (const notice of noticesIn(fleet, ofFleet, all, context)) {
      const key = keyOf(fleet.keys, notice);
      noticed.add(this.#noticed.has(key) ? key : await record(notice));
    }
    this.#noticed = noticed;
    return rows;
  }
}
