import type { Client } from '@lockstep/client';
import { FleetFeed } from '@lockstep/reboot-coordinator/internal/feed';
import type { HistoryEntry } from '@lockstep/reboot-coordinator/internal/policy';
import {
  type Fleet,
  FleetKeys,
  statusOf,
  voterFault,
} from '@lockstep/reboot-coordinator/internal/policy';
import type { ClusterModel } from '../members/cluster-model.ts';
import type { Concern } from '../overview/concern.ts';
import { failureText } from '../page/failure-text.ts';
import { operatorModule } from './fleet-actions.ts';
import { fleetConcerns } from './fleet-concerns.ts';
import {
  type FleetSign,
  type FleetViewModel,
  shownSignsOf,
  viewModelOf,
} from './fleet-view-model.ts';
import { type Reboot, rolloutsIn } from './timeline.ts';

/** Minimum interval between two updates of the fleet view. */
const updateMsMin = 100;
/** The minimum update interval while the page shows only how many fleet problems need attention. */
const countMsMin = 5_000;
const historyMax = 1_000;
/**
 * Minimum pause after an update, as a multiple of its duration. Keeps the page responsive for large
 * fleets.
 */
const pauseFactor = 4;

/** Number of cells to add per frame. Drawing thousands of cells at once would block the page. */
const cellsPerFrame = 400;

/** What the page shows of the fleet. */
type DetailLevel = 'hosts' | 'concerns' | 'count';

/**
 * The state of the fleet view. It watches the records of the reboot coordinator, and their history
 * once the view is open or a card needs the name of a removed host.
 */
export class FleetBoard {
  readonly #client: Client;
  readonly #cluster: ClusterModel;
  readonly #changed: () => void;
  readonly #keys = new FleetKeys();
  #fleet: Fleet | undefined;
  #viewModel: FleetViewModel | undefined;
  #fault: string | undefined;
  #selected: string | undefined;
  #active: string | undefined;
  #filter: FleetSign | undefined;
  #showsAllCards = false;
  #concerns: readonly Concern[] = [];
  #detailLevel: DetailLevel = 'count';
  #drawnAt = Number.NEGATIVE_INFINITY;
  #followsHistory = false;
  #history: readonly HistoryEntry[] = [];
  #historyFault: string | undefined;
  #reboots: readonly Reboot[] | undefined;
  readonly #closing = new AbortController();
  #cellsMax = cellsPerFrame;
  #isGrowing = false;
  #isDue = false;
  #nextUpdateAt = 0;

  constructor(client: Client, cluster: ClusterModel, changed: () => void) {
    this.#client = client;
    this.#cluster = cluster;
    this.#changed = changed;
    this.#run(this.#closing.signal).catch(() => {});
  }

  get concerns(): readonly Concern[] {
    return this.#concerns;
  }

  /** The most recent history entries, oldest first. */
  get history(): readonly HistoryEntry[] {
    return this.#history;
  }

  get historyFault(): string | undefined {
    return this.#historyFault;
  }

  /** The reboots of each group's last rollout. */
  get reboots(): readonly Reboot[] {
    this.#reboots ??= [...rolloutsIn(this.#history).values()].flat();
    return this.#reboots;
  }

  /** The fleet's view model; undefined until all records and the member's time have been read. */
  get picture(): FleetViewModel | undefined {
    return this.#viewModel;
  }

  /** The error of the last attempt to read the records. */
  get fault(): string | undefined {
    return this.#fault;
  }

  /** The ID of the selected host, which the page's URL identifies by ID or by name. */
  get chosen(): string | undefined {
    const given = this.#selected;
    if (given === undefined || this.#viewModel?.hosts.has(given) !== false) return given;
    return this.#viewModel.status.hosts.find(({ name }) => name === given)?.id ?? given;
  }

  get active(): string | undefined {
    return this.#active;
  }

  /** The filter for hosts; undefined shows all hosts. */
  get only(): FleetSign | undefined {
    return this.#filter;
  }

  /**
   * Sets how much of the fleet the page shows.
   * @param id the selected host, if the hosts are shown.
   */
  show(shown: DetailLevel, id: string | undefined): void {
    if (shown !== this.#detailLevel) this.#cellsMax = cellsPerFrame;
    const previous = this.chosen;
    this.#detailLevel = shown;
    this.#selected = shown === 'hosts' ? id : undefined;
    this.#active = this.#selected ?? this.#active;
    // A link must not lead to a host that the filter hides.
    if (this.chosen !== previous && this.#hidesChosen()) this.#filter = undefined;
    if (shown === 'hosts' && !this.#followsHistory) this.#followHistory().catch(() => {});
    this.refresh();
    this.#changed();
  }

  #hidesChosen(): boolean {
    const [model, filter] = [this.#viewModel, this.#filter];
    const host = model?.hosts.get(this.chosen ?? '');
    return Boolean(model && host && filter && !shownSignsOf(host, model.status).includes(filter));
  }

  showOnly(sign: FleetSign | undefined): void {
    this.#filter = sign;
    this.#changed();
  }

  get showsAllCards(): boolean {
    return this.#showsAllCards;
  }

  showAllCards(areShown: boolean): void {
    this.#showsAllCards = areShown;
    this.#changed();
  }

  keyOf(id: string): string {
    return this.#keys.host(id);
  }

  get cellsMax(): number {
    return this.#cellsMax;
  }

  drawMore(): void {
    if (this.#isGrowing) return;
    this.#isGrowing = true;
    requestAnimationFrame(() => {
      this.#isGrowing = false;
      this.#cellsMax += cellsPerFrame;
      this.#changed();
    });
  }

  close(): void {
    this.#closing.abort();
  }

  refresh(): void {
    if (this.#isDue || this.#fleet === undefined) return;
    if (this.#detailLevel === 'count' && performance.now() < this.#drawnAt + countMsMin) return;
    this.#isDue = true;
    setTimeout(() => this.#draw(), Math.max(0, this.#nextUpdateAt - performance.now()));
  }

  #draw(): void {
    this.#isDue = false;
    const { now } = this.#cluster.clock;
    if (this.#fleet === undefined || now === undefined) return;
    const begun = performance.now();
    const memberFault = memberFaultOf(this.#cluster);
    const status = statusOf(this.#fleet, { now, memberFault });
    const model = viewModelOf(this.#fleet, status, { memberFault, history: this.#history });
    this.#viewModel = model;
    if (this.#filter !== undefined && !model.counts.has(this.#filter)) this.#filter = undefined;
    this.#concerns = fleetConcerns(model);
    const namesRemovedHost = model.failures.some(({ reports }) =>
      reports.some(({ host }) => !model.hosts.has(host)),
    );
    if (namesRemovedHost && !this.#followsHistory && this.#historyFault === undefined)
      this.#followHistory().catch(() => {});
    const ended = performance.now();
    this.#drawnAt = ended;
    this.#nextUpdateAt = ended + Math.max(updateMsMin, (ended - begun) * pauseFactor);
    this.#changed();
  }

  /**
   * Keeps the fleet's history up to date. After an error, it restarts when the user next opens the
   * view or a host.
   */
  async #followHistory(): Promise<void> {
    this.#followsHistory = true;
    try {
      const { Operator } = await operatorModule.load();
      const options = { limit: historyMax, signal: this.#closing.signal };
      this.#history = [];
      this.#historyFault = undefined;
      for await (const entry of new Operator(this.#client, { by: '' }).followHistory(options)) {
        this.#history = [...this.#history.slice(1 - historyMax), entry];
        this.#reboots = undefined;
        if (this.#detailLevel === 'hosts') this.#changed();
      }
    } catch (error) {
      this.#historyFault = failureText(error, "read the fleet's history");
      this.#changed();
    }
    this.#followsHistory = false;
  }

  /**
   * Watches the fleet's records. After an error, the old view remains until they have all been read
   * again.
   */
  #run(signal: AbortSignal): Promise<void> {
    const feed = new FleetFeed(this.#client, this.#keys);
    const changed = (): void => {
      this.#fleet = feed.fleet;
      this.#fault = undefined;
      this.refresh();
    };
    return feed.follow(changed, signal, (error) => {
      this.#fault = failureText(error, "read the fleet's records");
      this.#changed();
    });
  }
}

/**
 * Returns why a host that runs a store member must wait, based on the status of the connected
 * member only. The coordinator checks all members.
 */
function memberFaultOf({ status, members }: ClusterModel): string | undefined {
  if (status?.leaderId === null) return 'the cluster has no leader';
  const voters = members.filter(({ isLearner }) => !isLearner);
  if (voters.length === 0) return undefined;
  return voterFault(voters.length) ?? voters.find(({ health }) => health?.fault)?.health?.fault;
}
