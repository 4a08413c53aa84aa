import { Client, type ConnectionStatus } from '@lockstep/client';
import { pause, systemClock } from '@lockstep/client/internal';
import { type ByteString, emptyBytes, textFromBytes } from '@lockstep/client/internal/protocol';
import { ActionLog, actionKey } from './actions/action-log.ts';
import { ClientsModel } from './clients/clients-model.ts';
import { KeyWriter } from './editor/key-writer.ts';
import { NewKey } from './editor/new-key.ts';
import { OpenKey } from './editor/open-key.ts';
import { SchemaCheck } from './editor/schema-check.ts';
import { RecentChanges } from './history/recent-changes.ts';
import { KeyBrowser } from './keys/key-browser.ts';
import { KeyLoader } from './keys/key-loader.ts';
import { selectorOf } from './keys/key-range.ts';
import { LeasesModel } from './leases/leases-model.ts';
import { LocksModel } from './locks/locks-model.ts';
import { CurrentUser } from './login/current-user.ts';
import { LoginForm, type User } from './login/login-form.ts';
import type { Credentials } from './login/saved-credentials.ts';
import { ClusterModel } from './members/cluster-model.ts';
import { RequestRatesModel } from './members/request-rates-model.ts';
import type { Dialog } from './page/dialog.ts';
import { failureText } from './page/failure-text.ts';
import { LazyModule } from './page/lazy-module.ts';
import { isUnderSubpath, pageBase, trackClusterId } from './page/page-origin.ts';
import { textPreview } from './page/previews.ts';
import { Toast } from './page/toast.ts';
import { type Address, fragmentOf, type View, viewAddress } from './page/url-fragment.ts';
import type { FleetBoard } from './reboots/fleet-board.ts';
import { maskedText } from './values/mask-secrets.ts';
import { ValueTypes } from './values/value-types.ts';

/** Longer than in a typical program, for phones and busy browsers. */
const connectTimeoutMs = 6_000;
const pollMs = 2_000;
/** Redraw interval for views that show durations. */
const tickMs = 1_000;
export const fleetRoot = 'reboot/' as ByteString;

/** The actions in progress. They outlast a logout, so that none is left half done. */
const runningTasks = new Set<Promise<unknown>>();

export const fleetBoard = new LazyModule(() => import('./reboots/fleet-board.ts'));

/** Creates the console's client. @param auth undefined until the user logs in. */
export function connect(endpoints: readonly string[], auth?: Credentials): Client {
  return new Client({ endpoints, connectTimeoutMs, learnEndpoints: !isUnderSubpath, auth });
}

export interface ConsoleOptions {
  /**
   * The endpoints to connect to, starting with the member that served the page. The client
   * discovers the other members and fails over to them.
   */
  readonly endpoints: readonly string[];
  /** Called when the page must be redrawn. */
  readonly changed: () => void;
  /** Called after a login or a logout. The caller creates a new console for the new user. */
  readonly userChanged: (user: User | undefined) => void;
  readonly user?: User | undefined;
}

/** The state of the page. Each user gets a new instance. */
export class ConsoleState {
  readonly client: Client;
  readonly keys: KeyBrowser;
  readonly recent: RecentChanges;
  readonly writer: KeyWriter;
  readonly types: ValueTypes;
  readonly leases: LeasesModel;
  readonly locks: LocksModel;
  readonly cluster: ClusterModel;
  readonly rates: RequestRatesModel;
  readonly clients: ClientsModel;
  readonly actionLog: ActionLog;
  readonly schemaCheck: SchemaCheck;
  readonly user: User | undefined;
  readonly currentUser: CurrentUser;
  readonly login: LoginForm;
  readonly toast: Toast;
  readonly changed: () => void;
  #address = viewAddress('keys');
  #openKey: OpenKey | undefined;
  #newKey: NewKey | undefined;
  #dialog: Dialog | undefined;
  #fleet: FleetBoard | undefined;
  #needsFleet = false;
  /** The number of readable keys, if the status doesn't have it. A gateway's always says 0. */
  #countedKeys: number | undefined;
  #lostAt: Date | undefined;
  #wasConnected = false;
  readonly #userChanged: ConsoleOptions['userChanged'];
  readonly #closing = new AbortController();
  #pollNow: () => void = () => {};

  constructor({ endpoints, changed, userChanged, user }: ConsoleOptions) {
    const client = user?.client ?? connect(endpoints);
    this.user = user;
    this.client = client;
    this.changed = changed;
    this.#userChanged = userChanged;
    this.currentUser = new CurrentUser(client, user?.name);
    this.login = new LoginForm((auth) => connect([this.base, ...endpoints], auth), changed);
    this.login.name = user?.name ?? '';
    this.toast = new Toast(changed);
    this.writer = new KeyWriter(client, this.toast);
    this.types = new ValueTypes(client, changed);
    this.recent = new RecentChanges(client, this.currentUser, changed);
    const feed = new KeyLoader({
      client,
      user: this.currentUser,
      changed,
      wasRead: () => {
        this.recent.read();
        this.#followFleetAndLocks();
      },
      applied: (change) => {
        this.recent.add(change);
        if (change.kv.wireKey === actionKey) this.#followFleetAndLocks();
      },
    });
    this.keys = new KeyBrowser(feed, changed);
    this.leases = new LeasesModel({
      client,
      user: this.currentUser,
      changed,
      query: () => (this.view === 'leases' ? this.#address : undefined),
    });
    this.locks = new LocksModel({
      client,
      user: this.currentUser,
      changed,
      now: () => this.now,
      isVisible: () => this.#showsLocks && !document.hidden,
      query: () => (this.view === 'locks' ? this.#address : undefined),
    });
    this.cluster = new ClusterModel(client, changed, () => this.currentUser.rejected());
    this.rates = new RequestRatesModel(client, changed);
    this.clients = new ClientsModel(client, changed);
    this.actionLog = new ActionLog(client, changed);
    this.schemaCheck = new SchemaCheck(client, changed);
  }

  get connection(): ConnectionStatus {
    return this.client.connection;
  }

  get isConnected(): boolean {
    return this.connection.state === 'connected';
  }

  /** The connected member's console URL. It differs from this page's after a failover. */
  get base(): string {
    const { endpoint } = this.connection;
    if (!this.isConnected || endpoint === undefined || isUnderSubpath) return pageBase;
    return `${location.protocol}//${endpoint.replace(/^\w+:\/\/|\/.*$/g, '')}/`;
  }

  /**
   * The fleet view's state. Undefined until its code has loaded, which happens only if the cluster
   * may have a fleet or the user opens the view.
   */
  get fleet(): FleetBoard | undefined {
    return this.#fleet;
  }

  get fleetFault(): string | undefined {
    return this.#needsFleet ? fleetBoard.fault : undefined;
  }

  /**
   * True until the members, the fleet, the jobs and the locks have been read, or their read has
   * failed.
   */
  get isChecking(): boolean {
    const { cluster, locks, fleet, keys } = this;
    return [
      cluster.status ?? cluster.fault,
      locks.checked ?? locks.fault,
      keys.feed.isLive || keys.feed.fault,
      !this.#needsFleet || (fleet?.picture ?? fleet?.fault ?? this.fleetFault),
    ].includes(undefined);
  }

  /** When the connection was lost. Undefined while connected, and before the first connection. */
  get lostAt(): Date | undefined {
    return this.#lostAt;
  }

  /** The current time in Unix milliseconds, by the members' clock, which also timestamps writes. */
  get now(): number {
    return this.cluster.clock.now ?? Date.now();
  }

  get address(): Address {
    return this.#address;
  }

  get view(): View {
    return this.#address.view;
  }

  /** The key that is open in the side panel. It stays open while another view is shown. */
  get open(): OpenKey | undefined {
    return this.#openKey;
  }

  get creating(): NewKey | undefined {
    return this.#newKey;
  }

  get dialog(): Dialog | undefined {
    return this.#dialog;
  }

  get isDirty(): boolean {
    return (this.#newKey ?? this.#openKey)?.isDirty === true;
  }

  /** True while leaving the page would lose input, or leave an action half done. */
  get isBusy(): boolean {
    return this.isDirty || runningTasks.size > 0 || this.#dialog?.staysOpen?.() === true;
  }

  get isEditing(): boolean {
    return this.#newKey !== undefined || this.#openKey?.draft !== undefined;
  }

  get #showsLocks(): boolean {
    return this.view === 'overview' || this.view === 'locks' || this.view === 'jobs';
  }

  /** False until the number of keys is known. */
  get #isStoreSmall(): boolean {
    const { feed } = this.keys;
    if (feed.index.more > 0) return false;
    if (feed.isLive && feed.scope === emptyBytes) return true;
    const count = this.cluster.status?.keys || this.#countedKeys;
    return count !== undefined && feed.hasCapacityFor(count);
  }

  hidesSecretsOf(open: OpenKey): boolean {
    return !this.keys.showsSecrets && !open.showsSecrets;
  }

  showSecrets(areShown: boolean): void {
    if (this.#openKey !== undefined) this.#openKey.showsSecrets = false;
    this.keys.showSecrets(areShown);
  }

  /**
   * Formats another program's message as one line, masking secrets unless the user has revealed
   * them.
   */
  shownText(text: string): string {
    return textPreview(this.keys.showsSecrets ? text : maskedText(text).text, 600);
  }

  /** Runs a task, and tells the user if it fails. */
  attempt(task: () => Promise<void>): void {
    const running = task()
      .catch((error: unknown) =>
        this.toast.show({ text: failureText(error, 'do this'), isFault: true }),
      )
      .finally(() => runningTasks.delete(running));
    runningTasks.add(running);
  }

  /** Restores the unsaved input that the same user had before logging in again. */
  resume({ open, creating, keys }: ConsoleState): void {
    if (creating === undefined && open?.draft === undefined) return;
    this.go(keys.address, 'replace');
    this.#openKey?.resume(open?.draft);
    if (creating === undefined) return;
    const { key, text, chosenForm } = creating;
    this.create();
    this.#newKey?.type({ key, text, chosenForm });
  }

  start(address: Address): void {
    this.#show(address);
    this.#followConnection().catch(() => {});
    this.#poll().catch(() => {});
    const ticks = setInterval(() => {
      if (this.view === 'leases' || this.#showsLocks) this.changed();
      if (!document.hidden) this.#fleet?.refresh();
    }, tickMs);
    this.#closing.signal.addEventListener('abort', () => clearInterval(ticks));
  }

  /**
   * Stops all polling and watches, and closes the client once running actions have finished. Unsaved
   * input is discarded.
   */
  close(): void {
    this.#closing.abort();
    this.#pollNow();
    for (const part of [
      this.#openKey,
      this.keys.feed,
      this.recent,
      this.#fleet,
      this.locks,
      this.types,
    ]) {
      part?.close();
    }
    this.#dialog?.close?.();
    this.schemaCheck.stop();
    Promise.all(runningTasks)
      .then(() => this.client.close())
      .catch(() => {});
  }

  async logIn(): Promise<void> {
    const user = await this.login.submit();
    if (user !== undefined) this.#userChanged(user);
  }

  /** Logs out, or shows a reminder instead if there is unsaved input. */
  logOut(): void {
    if (this.isDirty) this.#warnUnsaved();
    else this.#userChanged(undefined);
  }

  /**
   * Navigates to a page address, unless that would discard unsaved input.
   * @param how `replace` keeps the step out of the browser's history.
   */
  go(address: Address, how: 'push' | 'replace' = 'push'): void {
    if (address.view === 'keys' && address.key !== this.#openKey?.key && this.isDirty) {
      this.#warnUnsaved();
      return;
    }
    this.#show(address);
    const fragment = fragmentOf(address);
    if (fragment !== location.hash) history[`${how}State`](null, '', fragment);
  }

  /** Shows the address that the browser navigated to through a link, Back or Forward. */
  arrive(address: Address): void {
    this.go(address, 'replace');
  }

  /** Returns to the list of keys, unless that would discard unsaved input. */
  closeKey(): void {
    if (this.#newKey?.isDirty) return this.#warnUnsaved();
    this.#newKey = undefined;
    this.go({ ...this.keys.address, key: undefined });
  }

  create(): void {
    this.closeKey();
    if (this.isDirty) return;
    this.#newKey = new NewKey(this.writer, this.keys.address.folder, this.changed);
  }

  showDialog(dialog: Dialog | undefined): void {
    // Close the element explicitly, so that the browser returns the focus to the button that opened
    // it.
    if (this.#dialog !== undefined) document.querySelector('dialog')?.close();
    this.#dialog?.close?.();
    this.#dialog = dialog;
    this.changed();
  }

  #warnUnsaved(): void {
    this.go(this.keys.address);
    (this.#newKey ?? this.#openKey)?.remind();
  }

  #show(address: Address): void {
    const { view, folder, key, internal } = address;
    const isOtherView = view !== this.view;
    const isOtherLease = view === 'leases' && address.name !== this.#address.name;
    this.#address = address;
    if (view === 'keys' && key !== this.#openKey?.key) {
      this.#newKey = undefined;
      this.#openKey?.close();
      this.#openKey =
        key === undefined ? undefined : new OpenKey(this.client, this.writer, key, this.changed);
    }
    if (view === 'keys') this.keys.show(address);
    if (view === 'events' || view === 'overview') this.keys.feed.need(folder);
    if (view === 'events' || view === 'keys') this.recent.follow(folder, internal);
    if (view === 'fleet') this.#followFleet();
    this.#showFleet();
    if (this.#showsLocks) this.locks.open();
    this.#refreshReaders();
    if (isOtherView || isOtherLease) this.#pollNow();
    this.changed();
  }

  /**
   * Starts watching the fleet, jobs and locks once their keys appear or may be hidden, so that the
   * header can count their problems. Finding the jobs and locks takes a scan of all keys, so in a
   * large store, that requires a sign of them. Also refreshes the overview's action log.
   */
  #followFleetAndLocks(): void {
    const { index, isPartial } = this.keys.feed;
    if (index.hasPrefix(fleetRoot) || isPartial) this.#followFleet();
    if ((isPartial && this.#isStoreSmall) || index.entries.some(({ isInternal }) => isInternal))
      this.locks.open();
    if (this.view === 'overview') this.actionLog.refresh(index.get(actionKey as ByteString)?.kv);
  }

  /** Completes the header's count in a small store, on the pages that don't load the key index. */
  async #followWithoutIndex(): Promise<void> {
    const loadsIndex = this.view === 'keys' || this.view === 'events' || this.view === 'overview';
    if (loadsIndex || this.keys.feed.isLive) return;
    if (!this.cluster.status?.keys) this.#countedKeys ??= await this.#countKeys();
    if (!this.#isStoreSmall) return;
    this.locks.open();
    if (this.currentUser.mayReadSome(fleetRoot)) this.#followFleet();
  }

  async #countKeys(): Promise<number> {
    const user = this.currentUser;
    const ranges = user.mayReadSome(emptyBytes) ? user.rangesIn(emptyBytes) : [];
    let total = 0;
    for (const range of ranges)
      total += (await this.client.range(selectorOf(range), { countOnly: true })).count;
    return total;
  }

  /** The overview is for operators. A link to a specific page still opens that page. */
  #openHomeFolder(): void {
    const folder = this.currentUser.homeFolder;
    const isOperator = this.currentUser.mayReadSome(fleetRoot);
    if (location.hash !== '' || isOperator || this.#closing.signal.aborted) return;
    if (folder !== undefined) this.go(this.keys.folderAddress(folder), 'replace');
  }

  #refreshReaders(): void {
    const { view, folder } = this.#address;
    const name = textFromBytes(folder);
    if (view === 'keys' && name && this.currentUser.mayWriteSome(folder))
      void this.clients.refreshReaders(name);
  }

  #followFleet(): void {
    if (this.#needsFleet) return;
    this.#needsFleet = true;
    fleetBoard.load().then(({ FleetBoard }) => {
      if (this.#closing.signal.aborted) return;
      this.#fleet = new FleetBoard(this.client, this.cluster, this.changed);
      this.#showFleet();
    }, this.changed);
  }

  #showFleet(): void {
    const { view, name } = this.#address;
    this.#fleet?.show(
      view === 'fleet' ? 'hosts' : view === 'overview' ? 'concerns' : 'count',
      name,
    );
  }

  async #followConnection(): Promise<void> {
    for await (const { state } of this.client.connections()) {
      if (state === 'connected') {
        this.#wasConnected = true;
        this.#lostAt = undefined;
        this.#pollNow();
      } else if (this.#wasConnected) this.#lostAt ??= new Date();
      this.changed();
    }
  }

  /** Polls the status and the member list, and the leases while they are visible. */
  async #poll(): Promise<void> {
    while (!this.#closing.signal.aborted) {
      const woken = new AbortController();
      this.#pollNow = () => woken.abort();
      if (!document.hidden) {
        await Promise.all([this.currentUser.refresh(), this.cluster.refresh()]);
        if (this.cluster.status !== undefined) trackClusterId(this.cluster.status.header.clusterId);
        this.#openHomeFolder();
        this.keys.feed.checkPermissions();
        this.#followFleetAndLocks();
        this.#followWithoutIndex().catch(() => {}); // The next poll tries again.
        this.changed();
        void this.leases.refresh();
        this.#refreshReaders();
        if (this.view === 'clients') await this.clients.refreshClients();
        await this.locks.refresh();
        if (this.view === 'members') await this.rates.refresh();
      }
      await pause(systemClock, pollMs, woken.signal);
    }
  }
}
