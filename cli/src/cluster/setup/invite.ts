import { setTimeout as sleep } from 'node:timers/promises';
import {
  Auth,
  type Client,
  LockstepError,
  Maintenance,
  type MemberInfo,
  Members,
  UnauthenticatedError,
} from '@lockstep/client';
import { parseAddress } from '@lockstep/client/internal/base';
import type { Authority } from '../../certificates/certificate.ts';
import { type Answer, type Context, isUnanswered, withClient } from '../../framework/index.ts';
import {
  adminAccess,
  adminFile,
  loadAuthority,
  missingInitFileError,
  stalePasswordError,
} from '../../setup/admin-credentials.ts';
import { HostChanges } from '../../setup/host-changes.ts';
import { type MemberAddress, parseMemberAddress } from '../../setup/member-address.ts';
import {
  extendedCertificate,
  loopbackNames,
  memberCertificate,
  namesOf,
  parseTlsSans,
  servedCertificate,
  without,
} from '../../setup/member-certificate.ts';
import { contextOf } from '../../setup/store-access.ts';
import { type Machine, requireRoot } from '../../setup/systemd-host.ts';
import { statusOf } from './fault-tolerance.ts';
import { encodeInvitation, type Invitation, inviteeLogin } from './invitation.ts';

interface Reservation {
  /**
   * `taken`: a reachable member already runs at the address. `open`: the member has been added but
   * hasn't joined yet, so it has no vote.
   */
  readonly state: 'taken' | 'open';
  readonly member: MemberInfo;
  readonly notes: readonly string[];
}

interface InviteContext {
  readonly context: Context;
  readonly client: Client;
  readonly address: MemberAddress;
}

/** The longest that members take to notice that their connection to a failed host is dead. */
const failureDetectionMs = 10_000;

export interface InviteOptions {
  readonly address: string;
  readonly tlsSan?: readonly string[] | undefined;
}

// The inviting host adds the learner, because `join` would need root permissions in the store to do
// so. Invitations have no expiration time, which would not stop a thief from using the key inside.
export async function invite(
  given: Context,
  options: InviteOptions,
  machine: Machine,
): Promise<Answer> {
  const address = parseMemberAddress(options.address, 'the address');
  const names = parseTlsSans(options.tlsSan);
  requireRoot(machine);
  const { paths } = machine;
  const access = await adminAccess(paths);
  if (access === undefined) throw missingInitFileError(paths.admin, paths);
  const authority = await loadAuthority(paths);
  // Also try the endpoints that the user specified, because a restored admin.env may list only
  // members that no longer exist.
  const named = given.endpointsFrom === undefined ? [] : given.endpoints;
  const context = {
    ...contextOf(given, { ...access, endpoints: [...new Set([...named, ...access.endpoints])] }),
    auth: given.auth ?? access.login,
  };
  return withClient(context, async (client) => {
    const members = await listMembers(context, client).catch((error: unknown) => {
      throw error instanceof UnauthenticatedError ? stalePasswordError(paths, error) : error;
    });
    const { state, member, notes } = await reservationFor({ context, client, address }, members);
    const endpoints = members.flatMap(({ clientAddress }) => clientAddress || []);
    const all = [...endpoints, address.client];
    const file = await adminFile(paths, [
      ...access.endpoints.filter((one) => all.includes(one)),
      ...all,
    ]);
    await HostChanges.make(machine, (changes) => changes.write(file));
    const invitation = encodeInvitation({
      address: address.client,
      memberId: member.memberId,
      endpoints,
      ca: authority.cert,
      login: await inviteeCredentials(client, authority),
      ...(state === 'open'
        ? { certificate: await memberCertificate(authority, address, names) }
        : { extendedCertificate: await extendServedCertificate(authority, address, names) }),
    });
    const omitted =
      state === 'open' ? await missingSanNotes(authority, endpoints, address, names) : [];
    const json = { memberId: member.memberId, invitation };
    return { json, text: [invitation], notes: [...notes, ...omitted] };
  });
}

/** Returns a note if the running members share a DNS name that a new machine would lack. */
async function missingSanNotes(
  { cert }: Authority,
  endpoints: readonly string[],
  { client }: MemberAddress,
  given: readonly string[],
): Promise<string[]> {
  const served = await Promise.all(
    without(endpoints, [client]).map((one) => servedCertificate(one, cert)),
  );
  const [first = [], ...others] = served.flatMap((one) => (one ? [namesOf(one)] : []));
  const hosts = endpoints.flatMap((one) => parseAddress(one)?.host.toLowerCase() ?? []);
  const shared = first.filter((name) => others.every((names) => names.includes(name)));
  const omitted = without(shared, [...given, ...hosts, ...loopbackNames]);
  if (omitted.length === 0) return [];
  const flags = omitted.map((name) => `--tls-san '${name}'`).join(' ');
  return [
    `the other members also serve ${omitted.join(', ')}; unless the invited host still has its certificate, invite it again with ${flags}`,
  ];
}

async function extendServedCertificate(
  authority: Authority,
  { client }: MemberAddress,
  names: readonly string[],
): Promise<string | undefined> {
  if (names.length === 0) return undefined;
  const served = await servedCertificate(client, authority.cert);
  if (served !== undefined) return extendedCertificate(authority, served, names);
  throw new Error(
    `cannot add a name because the member's current certificate could not be read from ${client}: check that this host can reach that port`,
  );
}

function listMembers({ endpoints }: Context, client: Client): Promise<readonly MemberInfo[]> {
  return new Members(client).list().catch((error: unknown) => {
    if (!(error instanceof LockstepError) || !(isUnanswered(error) || error.retryable)) throw error;
    throw new Error(
      `cannot reach a quorum at ${endpoints}: start the members, or point --endpoints at a running one. If a majority is permanently lost, see "lockstep member recover --help"\n  ${error.message}`,
    );
  });
}

/** Returns the credentials for invited hosts, creating their user if necessary. */
async function inviteeCredentials(
  client: Client,
  authority: Authority,
): Promise<Invitation['login']> {
  const { name, password } = inviteeLogin(authority);
  const auth = new Auth(client);
  if (!(await auth.users()).includes(name)) await auth.addUser(name, password);
  return { name, password };
}

async function reservationFor(
  inviting: InviteContext,
  members: readonly MemberInfo[],
): Promise<Reservation> {
  const { client, address } = inviting;
  const here = members.filter(({ peerAddress }) => peerAddress === address.peer);
  const started = here.filter(({ name }) => name !== '');
  for (const member of started) {
    if (!(await isReachable(inviting, member))) continue;
    const notes = [
      `member ${member.name} is responding at ${address.client}, so it will not be replaced`,
    ];
    return { state: 'taken', member, notes };
  }
  const waiting = here.find(({ name }) => name === '');
  if (waiting !== undefined) return openReservation(waiting, []);
  // Pick the unreachable member to replace. Prefer a learner, which is an earlier replacement that
  // failed before it became a voter.
  const lost = started.find(({ isLearner }) => isLearner) ?? started[0];
  if (lost === undefined) return newReservation(inviting, members);
  const { member } = await new Members(client).replace(lost.memberId, address.peer);
  return openReservation(member, [
    `member ${lost.name} is not responding, so the invited host will replace it`,
  ]);
}

function openReservation(member: MemberInfo, notes: readonly string[]): Reservation {
  // Don't suggest `member remove` for a replacement. If the old member comes back, it takes over
  // the replacement's entry, so the command could remove a voter.
  const revoke = member.replaces
    ? ''
    : `; to revoke it, run: lockstep member remove ${member.memberId}`;
  const secret = `keep this invitation secret${revoke}`;
  return { state: 'open', member, notes: [...notes, secret] };
}

/** A member is reachable if either this host or the cluster can reach it. */
async function isReachable(
  { context, client }: InviteContext,
  member: MemberInfo,
): Promise<boolean> {
  if ((await statusOf(context, member)) !== undefined) return true;
  for (const end = Date.now() + failureDetectionMs; Date.now() < end; await sleep(500)) {
    if ((await unreachable(client)).includes(member.memberId)) return false;
  }
  return true;
}

async function unreachable(client: Client): Promise<string[]> {
  const { unreachable = [] } = await new Maintenance(client).status();
  return unreachable.map(({ memberId }) => memberId);
}

/**
 * Adds a member at the address. Revokes unused invitations first, because the cluster adds a member
 * only while it can reach all current and pending voters.
 */
async function newReservation(
  { client, address }: InviteContext,
  members: readonly MemberInfo[],
): Promise<Reservation> {
  const unreachableIds = await unreachable(client);
  const blocking = members.filter(
    ({ memberId, isLearner, promotes, replaces }) =>
      unreachableIds.includes(memberId) && (!isLearner || (promotes === true && !replaces)),
  );
  const down = blocking.find(({ name }) => name !== '');
  if (down !== undefined) {
    throw new Error(
      `cannot add a member while member ${down.name} is not responding: start it, or invite ${down.clientAddress} to replace it. If that address no longer exists, first run "lockstep member remove ${down.name}"`,
    );
  }
  const changes = new Members(client);
  for (const unused of blocking) await changes.remove(unused.memberId);
  const { member } = await changes.add({ peerAddress: address.peer });
  return openReservation(
    member,
    blocking.map(({ peerAddress }) => `revoked the unused invitation for ${peerAddress}`),
  );
}
