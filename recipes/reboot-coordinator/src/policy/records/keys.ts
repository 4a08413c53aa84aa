export type FleetKey =
  | { readonly kind: 'fleet' | 'guard' }
  | {
      readonly kind:
        | 'group'
        | 'groupPause'
        | 'pace'
        | 'passes'
        | 'halt'
        | 'conditions'
        | 'rejection';
      readonly group: string;
    }
  | { readonly kind: 'host' | 'alive' | 'hostPause' | 'now'; readonly host: string }
  | { readonly kind: 'fleetPause' | 'fleetPace' | 'fleetConditions' }
  | { readonly kind: 'undelivered'; readonly webhook: string }
  | { readonly kind: 'versionPause'; readonly version: string }
  | { readonly kind: 'failure'; readonly group: string; readonly slotId: string };

/**
 * The keys of a fleet's records. Names and IDs are URL-encoded: a FleetLock ID may contain any
 * character.
 */
export class FleetKeys {
  /** The prefix of all records that decisions depend on. */
  readonly root: string;
  /**
   * The prefix of the history. Not below `root`, so that watches of the records do not deliver
   * history rows.
   */
  readonly history: string;
  /** The election of the process that grants slots. */
  readonly coordinator: string;
  /** The prefix of the webhooks' cursors: the revisions up to which the history was sent. */
  readonly allNotified: string;
  /**
   * The key for the webhook URLs. It is outside `root`, which every agent may read, and is named so
   * that the console masks it.
   */
  readonly webhooks: string;
  readonly #name: string;

  /** @param name the fleet's name. Fleets with different names are independent. */
  constructor(name = 'reboot') {
    this.root = `${name}/`;
    this.history = `${name}.history/`;
    this.coordinator = `${name}.coordinator`;
    this.allNotified = `${name}.notified/`;
    this.webhooks = `${name}.webhook-secret`;
    this.#name = name;
  }

  notified(webhook: string): string {
    return this.allNotified + encodePart(webhook);
  }
  /**
   * The key that counts the history rows that were trimmed before they could be sent to a webhook.
   */
  untold(webhook: string): string {
    return `${this.#name}.untold/${encodePart(webhook)}`;
  }
  get allUndelivered(): string {
    return `${this.root}undelivered/`;
  }
  /** Exists while the messages to a webhook do not arrive. */
  undelivered(webhook: string): string {
    return this.allUndelivered + encodePart(webhook);
  }
  get fleet(): string {
    return `${this.root}fleet`;
  }
  /**
   * Written with every grant, and with every deletion or import of hosts. Coordinators compare its
   * revision, so that two of them cannot grant the same slot.
   */
  get guard(): string {
    return `${this.root}guard`;
  }
  /**
   * The store's cluster and history IDs when the fleet was last coordinated. Version 1.0
   * coordinators ignore this key.
   */
  get store(): string {
    return `${this.root}store`;
  }
  get groups(): string {
    return `${this.root}groups/`;
  }
  group(name: string): string {
    return this.groups + encodePart(name);
  }
  get hosts(): string {
    return `${this.root}hosts/`;
  }
  host(id: string): string {
    return this.hosts + encodePart(id);
  }
  alive(id: string): string {
    return `${this.root}alive/${encodePart(id)}`;
  }
  /** An operator's request to reboot the host next in its group. */
  now(id: string): string {
    return `${this.root}now/${encodePart(id)}`;
  }
  get pauses(): string {
    return `${this.root}pauses/`;
  }
  get fleetPause(): string {
    return `${this.pauses}fleet`;
  }
  groupPause(name: string): string {
    return `${this.pauses}groups/${encodePart(name)}`;
  }
  hostPause(id: string): string {
    return `${this.pauses}hosts/${encodePart(id)}`;
  }
  /** The prefix for paused and blocked versions. */
  get versionPauses(): string {
    return `${this.pauses}versions/`;
  }
  versionPause(version: string): string {
    return this.versionPauses + encodePart(version);
  }
  get fleetPace(): string {
    return `${this.root}paces/fleet`;
  }
  pace(group: string): string {
    return `${this.root}paces/groups/${encodePart(group)}`;
  }
  passes(group: string): string {
    return `${this.root}paces/passes/${encodePart(group)}`;
  }
  /**
   * The prefix of the open questions of `patched --package`. It is among the paces, which existing
   * join tokens may write.
   */
  get questions(): string {
    return `${this.root}paces/questions/`;
  }
  /** Exists while a condition of the fleet is not met. */
  get fleetConditions(): string {
    return `${this.root}conditions/fleet`;
  }
  conditions(group: string): string {
    return `${this.root}conditions/groups/${encodePart(group)}`;
  }
  /**
   * Exists while FleetLock clients of the group lack its token. It is among the conditions, which
   * the roles that earlier versions created may write.
   */
  rejection(group: string): string {
    return `${this.root}conditions/tokens/${encodePart(group)}`;
  }
  get halts(): string {
    return `${this.root}breakers/`;
  }
  /** Exists while the group's rollout is halted. */
  halt(group: string): string {
    return this.halts + encodePart(group);
  }
  get allFailures(): string {
    return `${this.root}failures/`;
  }
  failures(group: string): string {
    return `${this.allFailures}${encodePart(group)}/`;
  }
  failure(group: string, slotId: string): string {
    return this.failures(group) + encodePart(slotId);
  }

  /** Returns the keys that must not exist when a host begins to reboot into `version`. */
  pausesAndHalt(group: string, host: string, version?: string): readonly string[] {
    const pausesAndHalt = [this.fleetPause, this.groupPause(group), this.hostPause(host)];
    if (version !== undefined) pausesAndHalt.push(this.versionPause(version));
    return [...pausesAndHalt, this.halt(group)];
  }

  /**
   * Parses a key. Only the canonical encoding is accepted, because permissions apply to that exact
   * key.
   * @returns undefined if the key belongs to another fleet, is of an unknown kind or is encoded
   * differently.
   */
  read(key: string): FleetKey | undefined {
    if (!key.startsWith(this.root)) return undefined;
    const parts = key.slice(this.root.length).split('/').map(decodePart);
    if (parts.includes(undefined)) return undefined;
    const [first, second, third, ...rest] = parts;
    if (first === undefined || rest.length > 0) return undefined;
    if (second === undefined) {
      return first === 'fleet' || first === 'guard' ? { kind: first } : undefined;
    }
    if (third === undefined) return readTwoPartKey(first, second);
    if (first === 'failures') return { kind: 'failure', group: second, slotId: third };
    if (first === 'pauses' && second === 'groups') return { kind: 'groupPause', group: third };
    if (first === 'pauses' && second === 'hosts') return { kind: 'hostPause', host: third };
    if (first === 'pauses' && second === 'versions')
      return { kind: 'versionPause', version: third };
    if (first === 'paces' && second === 'groups') return { kind: 'pace', group: third };
    if (first === 'paces' && second === 'passes') return { kind: 'passes', group: third };
    if (first === 'conditions' && second === 'groups') return { kind: 'conditions', group: third };
    if (first === 'conditions' && second === 'tokens') return { kind: 'rejection', group: third };
    return undefined;
  }
}

function readTwoPartKey(first: string, second: string): FleetKey | undefined {
  switch (first) {
    case 'groups':
      return { kind: 'group', group: second };
    case 'breakers':
      return { kind: 'halt', group: second };
    case 'undelivered':
      return { kind: first, webhook: second };
    case 'hosts':
      return { kind: 'host', host: second };
    case 'alive':
    case 'now':
      return { kind: first, host: second };
    case 'pauses':
      return second === 'fleet' ? { kind: 'fleetPause' } : undefined;
    case 'paces':
      return second === 'fleet' ? { kind: 'fleetPace' } : undefined;
    case 'conditions':
      return second === 'fleet' ? { kind: 'fleetConditions' } : undefined;
    default:
      return undefined;
  }
}

function encodePart(part: string): string {
  // `encodeURIComponent` throws for half of a surrogate pair.
  return encodeURIComponent(part.replace(/\p{Surrogate}/gu, '\ufffd'));
}

/** Returns undefined unless this is exactly how {@link encodePart} encodes the name. */
function decodePart(part: string): string | undefined {
  try {
    const name = decodeURIComponent(part);
    return encodePart(name) === part ? name : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Valid group names. FleetLock doesn't allow `_`, so only agents can join a group whose name
 * contains one.
 */
export const groupPattern = /^[\w.-]{1,64}$/;
