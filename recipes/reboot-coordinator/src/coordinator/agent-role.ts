import {
  Auth,
  type Bytes,
  type CallOptions,
  type Client,
  LockstepError,
  Members,
  type Permission,
} from '@lockstep/client';
import { invalid } from '@lockstep/client/internal';
import { unknownGroupText } from '../description/format-group.ts';
import { FleetKeys } from '../policy/records/keys.ts';
import { checkedId } from '../store/validate-names.ts';
import { Operator } from './operator.ts';

export interface AgentRoleOptions {
  /** The ID or name of a registered host, or the ID of one that hasn't registered yet. */
  readonly host: string;
  /** The group of the host. Default: the group in which it is registered. */
  readonly group?: string | undefined;
  /** The fleet's name in the store. Default `reboot`. */
  readonly fleet?: string | undefined;
}

export interface AgentRole {
  readonly role: string;
  /** The ID of the host. */
  readonly host: string;
  readonly isRegistered: boolean;
  readonly group: string;
  /**
   * The group in which the host is still registered, if different. The role also has the
   * permissions for that group.
   */
  readonly oldGroup?: string | undefined;
  readonly permissions: readonly KeyPermission[];
}

/**
 * Creates or updates the role for the agent of one host, which cannot write the records of other
 * hosts.
 * @throws InvalidError when the host or the group is unknown, or any client error.
 */
export async function setAgentRole(
  client: Client,
  { host: given, group: newGroup, fleet = 'reboot' }: AgentRoleOptions,
  call: CallOptions = {},
): Promise<AgentRole> {
  const operator = new Operator(client, { fleet, by: 'operator' });
  const { hosts } = await operator.reader.status(call);
  const isRegistered = hosts.some(({ id, name }) => id === given || name === given);
  if (!isRegistered && newGroup === undefined) {
    throw invalid(
      `unknown host ${JSON.stringify(given)}; if it has not registered yet, specify its group with --group`,
    );
  }
  const host = isRegistered ? await operator.idOf(given, call) : checkedId(given);
  const oldGroup = hosts.find(({ id }) => id === host)?.group;
  const group = newGroup ?? oldGroup ?? '';
  const policies = await operator.groups(call);
  if (!policies.has(group)) throw invalid(unknownGroupText(group, [...policies.keys()]));
  // Include the old group, because a host that still holds one of its slots must be able to release
  // it.
  const groups = [...new Set([group, oldGroup ?? group])];
  const checks = groups.flatMap((name) => policies.get(name)?.checks ?? []);
  const permissions = agentPermissions(new FleetKeys(fleet), { host, groups, checks });
  const role = `${fleet}-agent-${host}`;
  await setPermissions(new Auth(client), role, permissions, call);
  const moved = oldGroup === undefined || oldGroup === group ? {} : { oldGroup };
  return { role, host, isRegistered, group, ...moved, permissions };
}

/**
 * Creates or updates a role that all of a fleet's agents can share. It can grant slots and send
 * notifications, but cannot change policies or webhooks. Additional permissions, such as those for
 * `key:` checks, are kept.
 * @returns the role's name.
 */
export async function setSharedAgentRole(
  client: Client,
  { fleet = 'reboot' }: Pick<AgentRoleOptions, 'fleet'> = {},
  call: CallOptions = {},
): Promise<string> {
  const [auth, role] = [new Auth(client), `${fleet}-agents`];
  await addRole(auth, role, call);
  const existing = await auth.permissionsOf(role, call);
  for (const entry of sharedPermissions(fleet)) {
    const { permission, ...range } = entry;
    // Merge with any permission that an operator has set on the same range, which granting would
    // otherwise replace.
    const had = existing.find((one) => isSameRange(one, entry))?.permission ?? permission;
    await auth.grantPermission(role, had === permission ? permission : 'readwrite', range, call);
  }
  // Revoke the broader permissions of version 1.2 last, so that running agents are never missing
  // one.
  for (const entry of permissionsOfVersion12(fleet)) {
    const { permission, ...range } = entry;
    if (existing.some((one) => one.permission === permission && isSameRange(one, entry)))
      await auth.revokePermission(role, range, call);
  }
  // Behind a gateway, also allow access to the receipts that it stores for each write. Only
  // gateways report member health, which is how we detect one.
  const members = await new Members(client).list(call);
  if (members.some(({ health }) => health !== undefined))
    await auth.grantPermission(role, 'readwrite', { prefix: bytesOf(receiptsPrefix) }, call);
  return role;
}

type SharedPermission = Omit<KeyPermission, 'permission'> & Pick<Permission, 'permission'>;

function sharedPermissions(fleet: string): SharedPermission[] {
  const keys = new FleetKeys(fleet);
  const recordFolders = [
    'hosts',
    'alive',
    'now',
    'pauses',
    'paces',
    'conditions',
    'breakers',
    'failures',
  ];
  const messagePrefixes = [
    keys.history,
    keys.allNotified,
    `${fleet}.untold/`,
    `${fleet}.notifier.`,
  ];
  return [
    onPrefix('read', keys.root),
    { permission: 'read', key: keys.webhooks },
    ...[keys.guard, keys.store].map((key) => ({ permission: 'write', key }) as const),
    ...recordFolders.map((folder) => onPrefix('write', `${keys.root}${folder}/`)),
    onPrefix('write', keys.allUndelivered),
    ...[keys.coordinator, ...messagePrefixes].map((prefix) => onPrefix('readwrite', prefix)),
  ];
}

/**
 * Returns the shared role's permissions in version 1.2, which could write all of the fleet's keys
 * except the policies and the webhooks.
 */
function permissionsOfVersion12(fleet: string): KeyPermission[] {
  const keys = new FleetKeys(fleet);
  const [first, end] = [`${fleet}.`, `${fleet}0`];
  return [
    { permission: 'read', key: first, rangeEnd: end },
    { permission: 'write', key: first, rangeEnd: keys.webhooks },
    { permission: 'write', key: keys.root, rangeEnd: keys.fleet },
    { permission: 'write', key: keys.guard, rangeEnd: end },
  ];
}

const receiptsPrefix = { base64: btoa('\xfflockstep/') };

async function addRole(auth: Auth, role: string, call: CallOptions): Promise<void> {
  await auth.addRole(role, call).catch((error: unknown) => {
    if (!(error instanceof LockstepError) || error.code !== 'role_exists') throw error;
  });
}

/** Gives a role exactly these permissions. */
async function setPermissions(
  auth: Auth,
  role: string,
  permissions: readonly KeyPermission[],
  call: CallOptions,
): Promise<void> {
  await addRole(auth, role, call);
  const existing = await auth.permissionsOf(role, call);
  for (const entry of permissions) {
    const { permission, ...range } = entry;
    const has = existing.some((one) => one.permission === permission && isSameRange(one, entry));
    if (!has) await auth.grantPermission(role, permission, range, call);
  }
  for (const one of existing) {
    if (permissions.some((entry) => isSameRange(one, entry))) continue;
    const rangeEnd = one.rangeEnd && bytesOf(one.rangeEnd);
    await auth.revokePermission(role, { key: bytesOf(one.key), rangeEnd }, call);
  }
}

type Range = Pick<Permission, 'key' | 'rangeEnd'>;

function isSameRange(a: Range, b: Pick<KeyPermission, 'key' | 'rangeEnd'>): boolean {
  return a.key === b.key && a.rangeEnd === b.rangeEnd;
}

function bytesOf(wire: Permission['key']): Bytes {
  if (typeof wire === 'string') return wire;
  return Uint8Array.from(atob(wire.base64), (character) => character.charCodeAt(0));
}

/** Permission to read or write a key, or the range [key, rangeEnd). */
export interface KeyPermission {
  readonly permission: 'read' | 'write';
  readonly key: string;
  readonly rangeEnd?: string | undefined;
}

export interface AgentScope {
  readonly host: string;
  /** The groups in which the host may hold a slot. */
  readonly groups: readonly string[];
  /**
   * The health checks of those groups. The agent needs read access to the key of each `key:` check.
   */
  readonly checks: readonly string[];
}

/** Returns the permissions that a single host's agent needs if another process grants the slots. */
function agentPermissions(
  keys: FleetKeys,
  { host, groups, checks }: AgentScope,
): readonly KeyPermission[] {
  const checked = checks
    .filter((check) => check.startsWith(keyCheck))
    .map((check) => check.slice(keyCheck.length).replaceAll('{id}', host));
  const written = [keys.host(host), keys.alive(host), keys.now(host), keys.fleetPace];
  return [
    onPrefix('read', keys.root),
    ...[...new Set(checked)].map((key) => ({ permission: 'read', key }) as const),
    ...[...written, ...groups.map((group) => keys.pace(group))].map(
      (key) => ({ permission: 'write', key }) as const,
    ),
    ...groups.map((group) => onPrefix('write', keys.failures(group))),
    onPrefix('write', keys.history),
  ];
}

const keyCheck = 'key:';

/**
 * Returns a permission for all keys with a prefix.
 * @param prefix must end with an ASCII character.
 */
function onPrefix<Kind extends Permission['permission']>(
  permission: Kind,
  prefix: string,
): Omit<KeyPermission, 'permission'> & { readonly permission: Kind } {
  const next = String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
  return { permission, key: prefix, rangeEnd: prefix.slice(0, -1) + next };
}
