import { type CallOptions, type Client, compare, op } from '@lockstep/client';
import { invalid } from '@lockstep/client/internal';
import { unknownGroupText } from '../description/group.ts';
import { Fleet } from '../policy/fleet.ts';
import { FleetKeys } from '../policy/records/keys.ts';
import { isHolding } from '../policy/records/phases.ts';
import type { HistoryEntry, RefusedMachine } from '../policy/records/records.ts';
import { type FleetPolicy, type GroupPolicy, policyDefaults } from '../policy/records/settings.ts';
import { readFleet } from '../policy/records/stored-policies.ts';
import type { Circumstances } from '../policy/rules/circumstances.ts';
import { type FleetStatus, type HostStatus, statusOf } from '../policy/status.ts';
import { FleetClock } from '../store/fleet-clock.ts';
import { applyRecord } from '../store/fleet-feed.ts';
import {
  callOf,
  FleetStore,
  type PoliciesOptions,
  rethrowAsInvalid,
} from '../store/fleet-store.ts';
import { followHistory, type HistoryOptions, readHistory } from '../store/history.ts';
import { asksForMember, memberFaultOf } from '../store/member-health.ts';
import { checkedGroup, checkedId } from '../store/names.ts';
import { maskedUrl, readWebhooks, writeWebhooks } from '../store/webhooks.ts';
import { readCoordination } from './coordinate.ts';
import {
  type HoldersToImport,
  type ImportOutcome,
  importHolders,
  previewImport,
} from './import-holders.ts';
import { type ObserveOptions, observeFleet } from './observe-fleet.ts';
import {
  type ConfirmOptions,
  checkLength,
  type NowOptions,
  Orders,
  type PauseOptions,
  type Scope,
} from './orders.ts';
import {
  type Change,
  type OpenOptions,
  Policies,
  type PolicyOptions,
  type PolicyPreview,
} from './policies.ts';
import { type HostPreview, previewHost } from './preview.ts';
import { removeHost, unknownHost } from './remove-host.ts';
import type { FleetAt } from './write-stops.ts';

export interface OperatorOptions {
  /** The fleet's name in the store. Default `reboot`. */
  readonly fleet?: string | undefined;
  /** The operator's name, which is recorded in the history. */
  readonly by: string;
}

/**
 * Manages a fleet: policies, pauses, releases and the history. Each order is one transaction, which also adds a history
 * row.
 */
export class Operator {
  readonly #client: Client;
  readonly #keys: FleetKeys;
  readonly #clock: FleetClock;
  readonly #store: FleetStore;
  readonly #by: string;
  readonly #orders: Orders;
  readonly #policies: Policies;

  constructor(client: Client, { fleet, by }: OperatorOptions) {
    this.#client = client;
    this.#keys = new FleetKeys(fleet);
    this.#clock = new FleetClock(client);
    this.#store = new FleetStore(client, this.#keys, this.#clock);
    this.#by = by;
    this.#orders = new Orders(this.#store, by, (call) => this.#readAt(call));
    this.#policies = new Policies(this.#store, by, (call) => this.#readAll(call));
  }

  /** Returns the status of the whole fleet at one revision. @throws any error of a call. */
  async status(call: CallOptions = {}): Promise<FleetStatus> {
    const { fleet, what, warnings } = await this.#readAll(call);
    return { ...statusOf(fleet, what), warnings };
  }

  /** Yields the status after each change. @throws the error that closed the watch; the signal's reason. */
  observe(options: ObserveOptions): AsyncGenerator<FleetStatus, never> {
    return observeFleet(this.#store, options);
  }

  /**
   * Returns the status that a host would have if it registered and requested a reboot now. Writes nothing.
   * @throws HostRefusedError when the host would be refused, or any error of a call.
   */
  async preview(what: HostPreview, call: CallOptions = {}): Promise<HostStatus> {
    await this.#sync(call);
    const fleet = await this.#read(call);
    const { member } = what.facts;
    const surroundings = await this.#surroundings(member !== undefined, call);
    return previewHost(fleet, what, surroundings.what);
  }

  /** The name of {@link preview} in 0.1.0. */
  foresee(what: HostPreview, call: CallOptions = {}): Promise<HostStatus> {
    return this.preview(what, call);
  }

  /**
   * Declares a group, or changes fields of its policy.
   * @throws InvalidError when the policy is invalid, or any error of a call.
   */
  async setGroup(
    name: string,
    change: Change<GroupPolicy>,
    options: PolicyOptions = {},
  ): Promise<GroupPolicy> {
    checkedGroup(name);
    await this.#sync(options);
    return this.#policies.setGroup(name, change, options);
  }

  /** Returns the effects that {@link setGroup} would have. Writes nothing. @throws the same errors. */
  async previewGroup(
    name: string,
    change: Change<GroupPolicy>,
    call: CallOptions = {},
  ): Promise<PolicyPreview<GroupPolicy>> {
    checkedGroup(name);
    return this.#policies.previewGroup(name, change, call);
  }

  /**
   * Lets the hosts of a group reboot outside of the windows for some time. Limits, checks and pauses still apply.
   * @throws InvalidError when the group is not declared, or `reason` is empty.
   */
  async openGroup(name: string, reason: string, options: OpenOptions = {}): Promise<void> {
    const { forMs = policyDefaults.ignoresWindowsForMs, ...call } = options;
    checkLength(forMs);
    if (reason.trim() === '') throw invalid('a reboot outside of the windows requires a reason');
    await this.#sync(call);
    await this.#policies.open(name, { reason, forMs }, call);
  }

  /** Ends an order of {@link openGroup} early. @throws InvalidError when there is none. */
  async closeGroup(name: string, call: CallOptions = {}): Promise<void> {
    await this.#sync(call);
    await this.#policies.open(name, undefined, call);
  }

  /** Deletes a group. @throws InvalidError if the group is unknown or still has hosts or failures. */
  async removeGroup(group: string, reason = '', call: CallOptions = {}): Promise<void> {
    await this.#sync(call);
    const removal = { group, by: this.#by, at: this.#clock.now(), reason };
    const read = (options: CallOptions): Promise<Fleet> => this.#read(options);
    await removeGroup(this.#client, this.#store, removal, read, call);
  }

  async setFleet(change: Change<FleetPolicy>, options: PolicyOptions = {}): Promise<FleetPolicy> {
    await this.#sync(options);
    return this.#policies.setFleet(change, options);
  }

  /** Returns the effects that {@link setFleet} would have. Writes nothing. @throws the same errors. */
  previewFleet(
    change: Change<FleetPolicy>,
    call: CallOptions = {},
  ): Promise<PolicyPreview<FleetPolicy>> {
    return this.#policies.previewFleet(change, call);
  }

  /**
   * Sets the webhooks to which the coordinators send messages. An empty list removes them.
   * @throws InvalidError when a URL is invalid, or any error of a call.
   */
  async setWebhooks(urls: readonly string[], call: CallOptions = {}): Promise<void> {
    await this.#sync(call);
    await writeWebhooks(this.#store, { urls, by: this.#by }, call);
  }

  /** Returns the webhooks without the secret parts of their URLs. */
  async webhooks(call: CallOptions = {}): Promise<string[]> {
    return (await readWebhooks(this.#client, this.#keys, call)).urls.map(maskedUrl);
  }

  groups(call: PoliciesOptions = {}): Promise<ReadonlyMap<string, GroupPolicy>> {
    return this.#store.readPolicies(call);
  }

  async fleetPolicy(call: CallOptions = {}): Promise<FleetPolicy> {
    const kv = await this.#client.get(this.#keys.fleet, call);
    return kv === undefined ? {} : rethrowAsInvalid(() => readFleet(kv.value));
  }

  /**
   * Pauses a host, a group, the reboots into a version, or the fleet: no slots are granted, and hosts that hold a slot but
   * have not begun to reboot return it.
   */
  async pause(scope: Scope, reason = '', options: PauseOptions = {}): Promise<void> {
    await this.#sync(options);
    await this.#orders.pause(scope, reason, options);
  }

  /**
   * For a group or the fleet, ends the pause if there is one; otherwise closes the breakers and deletes their failures. For a
   * version, ends its pause and its stop. For a host, ends the pause and the quarantine, and cancels an order of {@link now}. A
   * paused host keeps the order of its group.
   */
  async resume(scope: Scope, reason = '', call: CallOptions = {}): Promise<void> {
    await this.#sync(call);
    await this.#orders.resume(scope, reason, call);
  }

  /**
   * Orders a host to reboot next in its group, even if no reboot is needed. Limits, checks and, by default, windows still
   * apply. A host whose checks are red at the time of the order goes although other hosts are down, too.
   */
  async now(host: string, reason = '', options: NowOptions = {}): Promise<void> {
    await this.#sync(options);
    await this.#orders.now(host, reason, options);
  }

  /**
   * Orders one reboot of each host of a group that has an agent and holds no slot, as if all had got an update.
   * @returns the ids of these hosts.
   * @throws InvalidError when the group is not declared, or has no such host.
   */
  async nowInGroup(group: string, reason = '', options: PauseOptions = {}): Promise<string[]> {
    const call = callOf(options);
    await this.#sync(call);
    const { policy, hosts } = (await this.#read(call)).group(group);
    const ids = [...hosts.values()]
      .filter(({ record, phase }) => record.via === 'agent' && !isHolding(phase))
      .map(({ record }) => record.id);
    if (policy !== undefined && ids.length === 0) {
      throw invalid(`the group ${group} has no host with an agent and without a slot`);
    }
    await this.#orders.nowInGroup(group, ids, { ...options, reason });
    return ids;
  }

  /**
   * Releases the slot of a host that cannot release it itself.
   * @throws InvalidError when the host holds no slot, or `reason` is empty.
   */
  async release(host: string, reason: string, call: CallOptions = {}): Promise<void> {
    await this.#sync(call);
    await this.#orders.release(host, reason, call);
  }

  /**
   * Makes a machine whose agent was refused the host: the host itself, for example without its state directory, or its
   * replacement. The next try of the agent succeeds. The host keeps its slot, its place in the queue and its pause.
   * @returns the machine.
   * @throws InvalidError when no machine was refused since the agent of the host last started, or several were and
   * `bootId` is missing.
   */
  async confirm(host: string, reason = '', options: ConfirmOptions = {}): Promise<RefusedMachine> {
    await this.#sync(options);
    return this.#orders.confirm(host, reason, options);
  }

  /** Removes a host permanently and releases its slot. Its failures still count for the breakers. */
  async decommission(host: string, reason: string, call: CallOptions = {}): Promise<void> {
    await this.#sync(call);
    const isFound = await removeHost(this.#store, { host, reason, by: this.#by }, call);
    if (!isFound) throw unknownHost(host);
  }

  /**
   * Imports the slots that another reboot coordinator, such as locksmith or airlock, has granted. Existing records are
   * unchanged.
   * @throws InvalidError when a name or an id is invalid, or any error of a call.
   */
  async importHolders(what: HoldersToImport, call: CallOptions = {}): Promise<ImportOutcome> {
    await this.#sync(call);
    return importHolders(this.#store, { ...what, by: this.#by }, call);
  }

  /** Returns the result that {@link importHolders} would have, without writing anything. @throws the same errors. */
  previewImport(what: HoldersToImport, call: CallOptions = {}): Promise<ImportOutcome> {
    return previewImport(this.#store, what, call);
  }

  async history(options: HistoryOptions = {}): Promise<readonly HistoryEntry[]> {
    return readHistory(this.#client, this.#keys, await this.#withId(options));
  }

  /** A removed host has no name any more. */
  async #withId<Options extends HistoryOptions>(options: Options): Promise<Options> {
    const { host, signal, timeoutMs } = options;
    if (host === undefined) return options;
    const hostId = await this.idOf(host, { signal, timeoutMs }).catch(() => undefined);
    return { ...options, hostId };
  }

  /**
   * Yields the rows of {@link history}, then each new row.
   * @throws any error of a call or a watch; the signal's reason.
   */
  async *followHistory(
    options: HistoryOptions & { readonly signal: AbortSignal },
  ): AsyncGenerator<HistoryEntry, void> {
    yield* followHistory(this.#client, this.#keys, await this.#withId(options));
  }

  /** Returns the id of the host with this id or name. @throws InvalidError when there is none, or more than one. */
  async idOf(host: string, call: CallOptions = {}): Promise<string> {
    checkedId(host);
    // The record may be invalid: `decommission` must be able to remove it. The pause of a removed host lasts.
    for (const key of [this.#keys.host(host), this.#keys.hostPause(host)]) {
      if ((await this.#client.get(key, call)) !== undefined) return host;
    }
    const fleet = await this.#read(call);
    const named = [...fleet.hosts.values()].filter(({ record }) => record.name === host);
    const [only] = named;
    if (only === undefined) throw unknownHost(host);
    if (named.length === 1) return only.record.id;
    const ids = named.map(({ record }) => record.id).join(', ');
    throw invalid(`${named.length} hosts are named ${host}: give an id (${ids})`);
  }

  async #readAll(call: CallOptions): Promise<CurrentFleet> {
    await this.#sync(call);
    const fleet = await this.#read(call);
    return { fleet, ...(await this.#surroundings(asksForMember(fleet), call)) };
  }

  async #surroundings(hasMember: boolean, call: CallOptions): Promise<Omit<CurrentFleet, 'fleet'>> {
    const { warnings, clockFault } = await readCoordination(this.#store, call);
    const memberFault = hasMember ? await memberFaultOf(this.#client, call) : undefined;
    return { warnings, what: { now: this.#clock.now(), clockFault, memberFault } };
  }

  /** The records include at least this revision. */
  async #readAt(call: CallOptions): Promise<FleetAt> {
    const { header } = await this.#client.range(this.#keys.guard, call);
    return { fleet: await this.#read(call), revision: header.revision };
  }

  async #read(call: CallOptions): Promise<Fleet> {
    const fleet = new Fleet(this.#keys);
    for await (const kv of this.#client.scan({ prefix: this.#keys.root }, call)) {
      applyRecord(fleet, kv);
    }
    return fleet;
  }

  async #sync(call: CallOptions): Promise<void> {
    if (!this.#clock.isKnown) await this.#clock.sync(call);
  }
}

interface CurrentFleet {
  readonly fleet: Fleet;
  readonly what: Circumstances;
  readonly warnings: readonly string[];
}

interface GroupRemoval {
  readonly group: string;
  readonly by: string;
  readonly at: number;
  readonly reason: string;
}

/**
 * Deletes a group without hosts and failures.
 * @throws InvalidError for another group: its hosts would get no slot, and its failures may block a version.
 */
async function removeGroup(
  client: Client,
  store: FleetStore,
  { group: name, by, at, reason }: GroupRemoval,
  read: (call: CallOptions) => Promise<Fleet>,
  call: CallOptions,
): Promise<void> {
  const { keys } = store;
  for (;;) {
    const { header } = await client.range(keys.group(name), call);
    const { groups, unreadable } = await read(call);
    const group = groups.get(name);
    if (group?.isNamed !== true && !unreadable.has(keys.group(name))) {
      const declared = [...groups.values()].filter(({ policy }) => policy !== undefined);
      throw invalid(unknownGroupText(name, declared.map((one) => one.name).sort()));
    }
    const [host] = group?.hosts.values() ?? [];
    if (group !== undefined && host !== undefined) {
      const { id, name: shown = id } = host.record;
      throw invalid(
        `the group ${name} has ${group.hosts.size} ${group.hosts.size === 1 ? 'host' : 'hosts'}, such as ${shown}; start their agents with another ` +
          `--group, or remove each: lockstep reboot decommission ${id}`,
      );
    }
    if (group !== undefined && (group.failures.size > 0 || group.isBroken)) {
      throw invalid(`the group ${name} has failures; first lockstep reboot resume --group ${name}`);
    }
    const waiting = [...groups.values()].find(({ otherCanary }) => otherCanary === name);
    if (waiting !== undefined) {
      throw invalid(
        `the group ${waiting.name} waits for it; first lockstep reboot groups set ${waiting.name} --no-canary`,
      );
    }
    const unchanged = [{ prefix: keys.hosts }, { prefix: keys.failures(name) }];
    const gone = [
      keys.group(name),
      keys.groupPause(name),
      keys.pace(name),
      keys.breaker(name),
      keys.conditions(name),
    ];
    const reply = await client.txn(
      {
        compare: unchanged.map((range) => compare.modRevision(range, '<', header.revision + 1)),
        success: [
          ...gone.map((key) => op.delete(key)),
          store.historyRow({ kind: 'group removed', at, by, group: name, reason }),
        ],
      },
      call,
    );
    if (reply.succeeded) return;
  }
}
