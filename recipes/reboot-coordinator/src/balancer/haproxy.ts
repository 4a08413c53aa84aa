/** Tracks HAProxy's state through its stats pages. */
import { formatAddress } from '@lockstep/client/internal';
import type { CheckOutcome, RotationOutcome } from '../agent/check-outcome.ts';
import type { Backend, Backends, OnWait } from '../agent/host.ts';
import type { CheckContext } from '../checks/health-checks.ts';
import { maskPassword } from '../policy/records/policy-settings.ts';
import { namesText } from '../system/format-text.ts';
import { type Balancer, type OpenRequest, type PollClock, pollUntil } from './balancer.ts';
import { type PageResult, portOfPage, type ServerRow } from './stats-page.ts';
import {
  capacityOf,
  type HostIdentity,
  isHeldByOperator,
  ownRows,
  type RowState,
  rowName,
  rowText,
  stateOfRow,
} from './stats-rows.ts';
import { type Connection, isLoopback } from './tcp-connections.ts';

/**
 * How the host takes itself out of rotation. `other` means a drain command or the health port,
 * whose effect on HAProxy is unknown.
 */
export type DrainMethod =
  { readonly by: 'agent-check'; readonly port: number } | { readonly by: 'other' | 'nothing' };

export interface HaproxyOptions {
  readonly pages: readonly string[];
  readonly own: () => HostIdentity;
  readonly drainMethod: DrainMethod;
  /** Returns the addresses that send agent checks. */
  readonly probeSources: () => readonly string[];
  /**
   * Called when the result of {@link Haproxy.whyUndrainable} changes, or this host becomes or
   * ceases to be a backend's last server.
   */
  readonly onChange: () => void;
  readonly time: PollClock;
  readonly read: (page: string, signal: AbortSignal) => Promise<PageResult>;
  readonly connections: (ports: readonly number[]) => Promise<readonly Connection[]>;
}

/** This host's rows on all stats pages, or why they are unknown. */
type StatsView =
  | { readonly kind: 'seen'; readonly rows: readonly OwnRow[]; readonly from: readonly string[] }
  | { readonly kind: 'unreadable' | 'unlisted'; readonly why: string };

interface OwnRow extends ServerRow {
  /** The `host:port` of the stats page that lists this row. */
  readonly at: string;
  /**
   * The row's backend, listed under both the stats page's hostname and its IP address. Empty if the
   * backend has no other host, since it then can't be kept serving.
   */
  readonly shared: readonly Backend[];
}

/**
 * How long a stats page is cached, per row. Every host reads the whole page, so larger pages are
 * cached for longer: with 1,000 hosts, HAProxy serves at most 20 pages a second.
 */
const cacheMsPerRow = 50;
const cacheMsMax = 50_000;
/**
 * How long to wait for HAProxy to notice a drain. It probes the agent every two seconds, unless
 * `agent-inter` says otherwise.
 */
const noticesWithinMs = 60_000;
const returnsWithinMs = 10_000;
/**
 * How long to retry reading a stats page, which may be briefly unreachable while HAProxy restarts.
 */
const readRetryMsMax = 3_000;
/**
 * How long a request that arrived during a drain counts as new rather than long-lived. Matches a
 * typical `timeout server`.
 */
const recentRequestMs = 30_000;
const agentFailures = ['L4CON', 'L4TOUT', 'L7TOUT', 'SOCKERR'];

export class Haproxy implements Balancer {
  readonly #options: HaproxyOptions;
  /**
   * Each row's cumulative request count and when it last grew during this drain, by stats page and
   * row name.
   */
  readonly #totals = new Map<string, { readonly total: number; readonly grewAt: number }>();
  #last: { readonly view: StatsView; readonly freshUntil: number } | undefined;

  constructor(options: HaproxyOptions) {
    this.#options = options;
  }

  async rotation(signal: AbortSignal, isDecisive: boolean): Promise<RotationOutcome> {
    const view = await (isDecisive ? this.#read(signal) : this.#readCached(signal));
    if (view.kind !== 'seen') return { isHealthy: false, why: view.why };
    const shared = view.rows.filter((row) => row.shared.length > 0);
    const rows = withoutStandbys(shared.length > 0 ? shared : view.rows);
    const result = failIfAny(rows.filter((row) => stateOfRow(row) !== 'serving'));
    // A disabled standby doesn't excuse the failure of the row that should be serving.
    const isHeld = rows.some(
      (row) => isHeldByOperator(row) && statesInBackend(row, rows).every((one) => one === 'held'),
    );
    return isHeld ? { ...result, isHeld: true } : result;
  }

  /**
   * Fails if HAProxy shows this host as DOWN. Passes if the stats page is unreachable, which says
   * nothing about an update, or if the host is drained, which may work by failing the health check.
   */
  async check({ signal }: CheckContext, isDrained: boolean): Promise<CheckOutcome> {
    const view = isDrained ? undefined : await this.#readCached(signal);
    const rows = view?.kind === 'seen' ? view.rows : [];
    return failIfAny(rows.filter((row) => stateOfRow(row) === 'down'));
  }

  async whyUndrainable(signal: AbortSignal): Promise<string | undefined> {
    return this.#whyUndrainable(await this.#readCached(signal));
  }

  #whyUndrainable(view: StatsView): string | undefined {
    const { drainMethod } = this.#options;
    if (view.kind !== 'seen') return view.why;
    const rows = withoutStandbys(view.rows).filter((row) => this.#mustDrain(row));
    if (drainMethod.by === 'nothing' && rows.length > 0)
      return 'the agent has no way to take this host out of rotation in HAProxy; start it with --serves';
    if (drainMethod.by !== 'agent-check') return undefined;
    const unchecked = rows.find(({ agent }) => agent === '');
    if (unchecked !== undefined) {
      const line = `agent-check agent-port ${drainMethod.port}`;
      return `HAProxy at ${unchecked.at} has no agent check for ${rowName(unchecked)}; add "${line}" to that server`;
    }
    const unreachable = rows.find(({ agent }) => agentFailures.includes(agent));
    return (
      unreachable &&
      `HAProxy at ${unreachable.at} cannot reach the agent (${unreachable.agent}); open port ${drainMethod.port}`
    );
  }

  /**
   * Returns whether a drain must take this server out of rotation. If it is its backend's only
   * host, that applies only when HAProxy sends it agent checks anyway.
   */
  #mustDrain({ shared, agent }: OwnRow): boolean {
    const isProbed = agent !== '' && !agentFailures.includes(agent);
    return shared.length > 0 || (isProbed && this.#options.drainMethod.by === 'agent-check');
  }

  /**
   * Reads the backends that this host shares with other hosts.
   * @param mustAnswer whether HAProxy is known to use the host, which makes an unreachable stats
   * page an error.
   */
  async backends(signal: AbortSignal, mustAnswer: boolean): Promise<Backends> {
    const view = await (mustAnswer ? this.#readWithRetry(signal) : this.#read(signal));
    if (mustAnswer && view.kind === 'unreadable') return { fault: view.why };
    return backendsIn(view);
  }

  async awaitDrain(signal: AbortSignal, onWait: OnWait): Promise<string | undefined> {
    const { time, drainMethod } = this.#options;
    this.#totals.clear();
    let view: StatsView | undefined;
    const inUse = (): OwnRow[] =>
      view?.kind === 'seen'
        ? view.rows.filter((row) => stateOfRow(row) === 'serving' && this.#mustDrain(row))
        : [];
    const isDecided = async (): Promise<boolean> => {
      view = await this.#readWithRetry(signal);
      return inUse().length === 0;
    };
    if (!(await isDecided())) {
      await onWait({ what: 'HAProxy to notice the drain', ms: noticesWithinMs });
      await pollUntil(isDecided, { time, withinMs: noticesWithinMs, signal });
    }
    if (view !== undefined && view.kind !== 'seen') return view.why;
    if (inUse().length === 0) return undefined;
    const advice =
      drainMethod.by === 'agent-check' ? '' : '; to drain via agent checks, add --agent-check';
    return `HAProxy is still sending requests to ${namesText(inUse().map(rowName))}${advice}`;
  }

  /**
   * Waits briefly for the host to be back in rotation. A timeout is not an error, because
   * {@link rotation} keeps the host from counting as up.
   */
  async awaitReturn(signal: AbortSignal): Promise<undefined> {
    const isBack = async (): Promise<boolean> => (await this.rotation(signal, true)).isHealthy;
    await pollUntil(isBack, { time: this.#options.time, withinMs: returnsWithinMs, signal });
    return undefined;
  }

  /**
   * Returns the requests that a reboot would interrupt. @throws Error if a stats page cannot be
   * read.
   */
  async openRequests(signal: AbortSignal): Promise<OpenRequest[]> {
    const ports = this.#portsOf(this.#last?.view);
    // List the sockets before reading the stats page, so that a connection that closes in between
    // can't mask another.
    const sockets = await this.#options.connections(ports);
    const view = await this.#readWithRetry(signal);
    if (view.kind !== 'seen') throw new Error(view.why);
    const ofRows = view.rows.flatMap((row): OpenRequest[] => {
      const key = `${row.at} ${rowName(row)}`;
      const open = numberRequests(
        this.#requestIdPrefix(key, row),
        row.requests,
        `requests to ${rowName(row)}`,
      );
      if (stateOfRow(row) !== 'serving') return open;
      if (!this.#mustDrain(row)) return [];
      // Treat a server that is back in rotation, as it briefly is after a reload, like an open
      // request. Its ID keeps changing, so it never counts as long-lived.
      const what = `servers back in rotation in HAProxy (${rowName(row)})`;
      return [...open, { id: `${key} ${this.#options.time.now()}`, what }];
    });
    // Add the connections that no stats page shows. After a reload, the old HAProxy process is
    // still finishing its requests.
    const isProbing = (address: string): boolean => this.#options.probeSources().includes(address);
    const isKnownSource = view.from.every(isProbing);
    const ofHaproxy = sockets.filter(({ from }) => !isKnownSource || view.from.includes(from));
    const shown = view.rows.reduce((sum, { connections }) => sum + connections, 0);
    const what = `connections to port ${ports.join(' or ')} that HAProxy does not list`;
    return [...ofRows, ...numberRequests('unlisted', ofHaproxy.length - shown, what)];
  }

  /**
   * Returns the ID prefix for a row's requests. It changes while sticky sessions bring new
   * requests, so that they aren't mistaken for long-lived ones.
   */
  #requestIdPrefix(key: string, { total }: ServerRow): string {
    const now = this.#options.time.now();
    const was = this.#totals.get(key) ?? { total, grewAt: Number.NEGATIVE_INFINITY };
    const grewAt = total > was.total ? now : was.grewAt;
    this.#totals.set(key, { total, grewAt });
    return now < grewAt + recentRequestMs ? `${key} after ${total}` : key;
  }

  #portsOf(view: StatsView | undefined): number[] {
    const { served } = this.#options.own();
    const rows = view?.kind === 'seen' ? view.rows : [];
    const ports = [...rows.map(({ address }) => address?.port), served?.port];
    return [...new Set(ports.flatMap((port) => port || []))];
  }

  #readCached(signal: AbortSignal): Promise<StatsView> | StatsView {
    const last = this.#last;
    return last && this.#options.time.now() < last.freshUntil ? last.view : this.#read(signal);
  }

  async #readWithRetry(signal: AbortSignal): Promise<StatsView> {
    const { time } = this.#options;
    let view = await this.#read(signal);
    const isSeen = async (): Promise<boolean> => {
      view = await this.#read(signal);
      return view.kind === 'seen';
    };
    if (view.kind !== 'seen') await pollUntil(isSeen, { time, withinMs: readRetryMsMax, signal });
    return view;
  }

  async #read(signal: AbortSignal): Promise<StatsView> {
    const { pages, read, own, time, onChange } = this.#options;
    const readings = await Promise.all(
      pages.map(async (page) => ({ page, ...(await read(page, signal)) })),
    );
    const view = viewOf(readings, own());
    if (signal.aborted) return view;
    const rowsMax = Math.max(...readings.map((one) => (one.kind === 'read' ? one.rows.length : 0)));
    const was = this.#last?.view;
    this.#last = { view, freshUntil: time.now() + Math.min(rowsMax * cacheMsPerRow, cacheMsMax) };
    if (was !== undefined && this.#summaryOf(was) !== this.#summaryOf(view)) onChange();
    return view;
  }

  #summaryOf(view: StatsView): string {
    const needing = backendsIn(view).filter(({ spares, isUsed }) => isUsed && spares === 0);
    return [this.#whyUndrainable(view), ...needing.map(({ name }) => name)].join();
  }
}

/**
 * Omits the disabled rows of backends in which the host serves anyway, as in blue/green deploys.
 */
function withoutStandbys(rows: readonly OwnRow[]): OwnRow[] {
  return rows.filter(
    (row) => stateOfRow(row) !== 'held' || !statesInBackend(row, rows).includes('serving'),
  );
}

function statesInBackend({ at, backend }: OwnRow, rows: readonly OwnRow[]): RowState[] {
  return rows.filter((row) => row.at === at && row.backend === backend).map(stateOfRow);
}

function backendsIn(view: StatsView): Backend[] {
  const all = view.kind === 'seen' ? view.rows.flatMap(({ shared }) => shared) : [];
  return [...new Map(all.map((backend) => [backend.name, backend])).values()];
}

function viewOf(
  readings: readonly (PageResult & { readonly page: string })[],
  own: HostIdentity,
): StatsView {
  const [rows, from]: [OwnRow[], string[]] = [[], []];
  for (const reading of readings) {
    if (reading.kind === 'unreadable') return { kind: 'unreadable', why: reading.why };
    const found = ownRows(reading.rows, reading.from, own);
    if (found.length === 0) {
      const advice = adviceFor(reading, own);
      const why = `${maskPassword(reading.page)} lists no server matching the address or name of ${own.name}; ${advice}`;
      return { kind: 'unlisted', why };
    }
    const at = new URL(reading.page).host;
    // Name each backend by both hostname and IP address: two groups may have different URLs for one
    // HAProxy, and one URL may lead to several addresses.
    const address = formatAddress({ host: reading.from, port: portOfPage(reading.page) });
    const aliases = [...new Set([at, address])];
    for (const row of found) {
      const sharing = capacityOf(row.backend, reading.rows, found);
      const shared = sharing
        ? aliases.map((alias) => ({ name: `${row.backend} at ${alias}`, ...sharing }))
        : [];
      rows.push({ ...row, at, shared });
    }
    from.push(reading.from);
  }
  return { kind: 'seen', rows, from };
}

function adviceFor({ rows, from }: PageResult & { kind: 'read' }, own: HostIdentity): string {
  if (own.served === undefined && own.addresses.includes(from) && !isLoopback(from))
    return 'this host runs that HAProxy, so move it to a group without --balancer';
  return rows.length === 0 || rows.some(({ address }) => address !== undefined)
    ? 'add it to the HAProxy configuration'
    : 'add "stats show-legends" to the HAProxy configuration';
}

function failIfAny(bad: readonly OwnRow[]): CheckOutcome {
  const [first] = bad;
  if (first === undefined) return { isHealthy: true };
  const texts = bad.filter(({ at }) => at === first.at).map(rowText);
  return { isHealthy: false, why: `HAProxy at ${first.at} shows ${namesText(texts)}` };
}

/**
 * Creates `count` numbered requests. HAProxy only reports counts, so if one of three requests
 * remains open, it is assumed to be the first.
 */
function numberRequests(key: string, count: number, what: string): OpenRequest[] {
  return Array.from({ length: Math.max(0, count) }, (_, at) => ({ id: `${key} ${at}`, what }));
}
