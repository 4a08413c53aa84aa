import { Client, type ConnectionStatus } from '@lockstep/client';
import { pause, systemClock } from '@lockstep/client/internal';
import { emptyBytes } from '@lockstep/client/protocol';
import { FleetBoard } from '../../recipes/reboot-coordinator/console/fleet-board.ts';
import { KeyWriter } from './editor/key-writer.ts';
import { NewKey } from './editor/new-key.ts';
import { OpenKey } from './editor/open-key.ts';
import { RecentChanges } from './history/recent-changes.ts';
import { KeyBrowser } from './keys/key-browser.ts';
import { KeyFeed } from './keys/key-feed.ts';
import { LeaseBoard } from './leases/lease-board.ts';
import { LockBoard } from './locks/lock-board.ts';
import { CurrentUser } from './login/current-user.ts';
import { LoginForm } from './login/login-form.ts';
import { ClusterBoard } from './members/cluster-board.ts';
import { RateBoard } from './members/rate-board.ts';
import { type Address, fragmentOf, type View, viewAddress } from './page/address.ts';
import { Toast } from './page/toast.ts';
import type { Export } from './transfer/export.ts';
import type { Transfer } from './transfer/transfer.ts';

/** Longer than in a program, for phones and busy browsers. */
const connectTimeoutMs = 6_000;
const pollMs = 2_000;
/** Redraw interval for views that show durations. */
const tickMs = 1_000;

export interface ConsoleOptions {
  /** The origin of the page comes first. The client learns the other members, and uses them when this one is gone. */
  readonly endpoints: readonly string[];
  /** Called when the page must be redrawn. */
  readonly changed: () => void;
  /** Called after a login or a logout. The caller creates a new console for the new user. */
  readonly userChanged: (user: User | undefined) => void;
  readonly user?: User | undefined;
}

/** A logged-in user. Only the client stores the password, so it is lost when the page is closed. */
export interface User {
  readonly name: string;
  readonly client: Client;
}

/** The state of the page. Each user gets a new instance. */
export class Console {
  readonly client: Client;
  readonly keys: KeyBrowser;
  readonly recent: RecentChanges;
  readonly writer: KeyWriter;
  readonly leases: LeaseBoard;
  readonly locks: LockBoard;
  readonly cluster: ClusterBoard;
  readonly rates: RateBoard;
  readonly fleet: FleetBoard;
  readonly currentUser: CurrentUser;
  readonly login: LoginForm;
  readonly toast: Toast;
  readonly changed: () => void;
  #address = viewAddress('keys');
  #open: OpenKey | undefined;
  #creating: NewKey | undefined;
  #dialog: Transfer | Export | undefined;
  #lostAt: Date | undefined;
  #wasConnected = false;
  readonly #userChanged: ConsoleOptions['userChanged'];
  readonly #closing = new AbortController();
  #wake: () => void = () => {};

  constructor({ endpoints, changed, userChanged, user }: ConsoleOptions) {
    const client = user?.client ?? new Client({ endpoints, connectTimeoutMs });
    this.client = client;
    this.changed = changed;
    this.#userChanged = userChanged;
    this.currentUser = new CurrentUser(client, user?.name);
    const connect = (name: string, password: string) =>
      new Client({
        endpoints: [this.origin, ...endpoints],
        connectTimeoutMs,
        auth: { name, password },
      });
    this.login = new LoginForm(connect, changed);
    this.login.name = user?.name ?? '';
    this.toast = new Toast(changed);
    this.writer = new KeyWriter(client, this.toast);
    this.recent = new RecentChanges(client, this.currentUser, changed);
    const feed = new KeyFeed({
      client,
      user: this.currentUser,
      changed,
      wasRead: () => this.recent.read(),
      applied: (change) => this.recent.add(change),
    });
    this.keys = new KeyBrowser(feed, changed);
    this.leases = new LeaseBoard(client, changed);
    const isVisible = () => this.view === 'locks' && !document.hidden;
    this.locks = new LockBoard({
      client,
      user: this.currentUser,
      isVisible,
      changed: () => {
        if (isVisible()) changed();
      },
    });
    this.cluster = new ClusterBoard(client, changed);
    this.rates = new RateBoard(client, changed);
    this.fleet = new FleetBoard(client, this.cluster, () => {
      if (this.view === 'fleet') changed();
    });
  }

  get connection(): ConnectionStatus {
    return this.client.connection;
  }

  get isConnected(): boolean {
    return this.connection.state === 'connected';
  }

  /** The origin of the connected member. It is not that of the page after the page has moved to another member. */
  get origin(): string {
    const { endpoint } = this.connection;
    if (!this.isConnected || endpoint === undefined) return location.origin;
    return `${location.protocol}//${endpoint.replace(/^\w+:\/\//, '')}`;
  }

  /** Undefined while connected and before the first connection. */
  get lostAt(): Date | undefined {
    return this.#lostAt;
  }

  /** The time of the members, by which versions are stamped. */
  get now(): number {
    return this.cluster.clock.now ?? Date.now();
  }

  get address(): Address {
    return this.#address;
  }

  get view(): View {
    return this.#address.view;
  }

  /** Stays open behind other views. */
  get open(): OpenKey | undefined {
    return this.#open;
  }

  get creating(): NewKey | undefined {
    return this.#creating;
  }

  get dialog(): Transfer | Export | undefined {
    return this.#dialog;
  }

  get isDirty(): boolean {
    return (this.#creating ?? this.#open)?.isDirty === true;
  }

  start(address: Address): void {
    this.#show(address);
    this.#followConnection().catch(() => {});
    this.#poll().catch(() => {});
    const ticks = setInterval(() => {
      if (this.view === 'leases' || this.view === 'locks') this.changed();
      if (this.view === 'fleet' && !document.hidden) this.fleet.refresh();
    }, tickMs);
    this.#closing.signal.addEventListener('abort', () => clearInterval(ticks));
  }

  /** Discards unsaved input. */
  close(): void {
    this.#closing.abort();
    this.#wake();
    for (const part of [
      this.#open,
      this.#dialog,
      this.keys.feed,
      this.recent,
      this.fleet,
      this.locks,
    ]) {
      part?.close();
    }
    this.client.close().catch(() => {});
  }

  async logIn(): Promise<void> {
    const { name } = this.login;
    const client = await this.login.submit();
    if (client !== undefined) this.#userChanged({ name, client });
  }

  /** Does nothing if there is unsaved input, except for a reminder. */
  logOut(): void {
    if (this.isDirty) this.#remind();
    else this.#userChanged(undefined);
  }

  /**
   * Shows an address, unless it would discard unsaved input.
   * @param how `replace` keeps the step out of the browser's history.
   */
  go(address: Address, how: 'push' | 'replace' = 'push'): void {
    if (address.view === 'keys' && address.key !== this.#open?.key && this.isDirty) {
      this.#remind();
      return;
    }
    this.#show(address);
    const fragment = fragmentOf(address);
    if (fragment !== location.hash) history[`${how}State`](null, '', fragment);
  }

  /** Shows the address to which the browser has gone, by a link, Back or Forward. */
  arrive(address: Address): void {
    this.go(address, 'replace');
  }

  /** Returns to the list of keys, unless the open key has an unsaved draft. Discards a new key. */
  closeKey(): void {
    this.#creating = undefined;
    this.go({ ...this.keys.address, key: undefined });
  }

  create(): void {
    if (this.#creating?.isDirty) this.#remind();
    else this.closeKey();
    if (this.isDirty) return;
    this.#creating = new NewKey(this.client, this.keys.address.folder, this.changed);
  }

  showDialog(dialog: Transfer | Export | undefined): void {
    this.#dialog?.close();
    this.#dialog = dialog;
    this.changed();
  }

  #remind(): void {
    this.go(this.keys.address);
    (this.#creating ?? this.#open)?.remind();
  }

  #show(address: Address): void {
    const { view, name, folder, key, internal } = address;
    const isOtherView = view !== this.view;
    this.#address = address;
    if (view === 'keys' && key !== this.#open?.key) {
      this.#creating = undefined;
      this.#open?.close();
      this.#open =
        key === undefined ? undefined : new OpenKey(this.client, this.writer, key, this.changed);
    }
    if (view === 'keys') this.keys.show(address);
    if (view === 'events') this.keys.feed.need(emptyBytes);
    if (view === 'keys' || view === 'events') this.recent.follow(folder, internal);
    if (view === 'fleet' && isOtherView) this.fleet.open();
    if (view === 'fleet') this.fleet.choose(name);
    if (view === 'locks') this.locks.open(name);
    if (isOtherView || view === 'leases') this.#wake();
    this.changed();
  }

  async #followConnection(): Promise<void> {
    for await (const { state } of this.client.connections()) {
      if (state === 'connected') {
        this.#wasConnected = true;
        this.#lostAt = undefined;
        this.#wake();
      } else if (this.#wasConnected) this.#lostAt ??= new Date();
      this.changed();
    }
  }

  /** Polls the status and the member list, and the leases while they are visible. */
  async #poll(): Promise<void> {
    while (!this.#closing.signal.aborted) {
      const woken = new AbortController();
      this.#wake = () => woken.abort();
      if (!document.hidden) {
        await Promise.all([this.currentUser.refresh(), this.cluster.refresh()]);
        this.keys.feed.checkRights();
        this.changed();
        if (this.view === 'leases') await this.leases.refresh(this.#address.name);
        if (this.view === 'locks') await this.locks.refresh();
        if (this.view === 'members') await this.rates.refresh();
      }
      await pause(systemClock, pollMs, woken.signal);
    }
  }
}
