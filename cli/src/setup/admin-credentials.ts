/**
 * Manages the secrets on the host where `init` ran: admin.env, with root's credentials, and the CA.
 */
import { type Authority, readAuthority } from '../certificates/certificate.ts';
import { assignment, hasSetupMarker, variablesIn } from '../host-files/env-file.ts';
import type { Paths } from '../host-files/paths.ts';
import { HostChanges, type PlannedFile, readIfAny, secretMode } from './host-changes.ts';
import { parseMemberAddress } from './member-address.ts';
import type { StoreAccess } from './store-access.ts';
import type { Machine } from './systemd-host.ts';

/**
 * Reads root's connection settings from admin.env, or returns undefined unless `init` wrote that
 * file. The local member is the first endpoint.
 */
export async function adminAccess(paths: Paths): Promise<StoreAccess | undefined> {
  const text = await readIfAny(paths.admin);
  if (!hasSetupMarker(text)) return undefined;
  const { LOCKSTEP_ENDPOINTS = '', LOCKSTEP_USER: name = 'root', ...others } = variablesIn(text);
  const { LOCKSTEP_PASSWORD: password = '', LOCKSTEP_CACERT = paths.ca } = others;
  const endpoints = LOCKSTEP_ENDPOINTS.split(',');
  return { endpoints, ca: await readIfAny(LOCKSTEP_CACERT), login: { name, password } };
}

/**
 * Returns admin.env with its endpoints replaced. Listing every member keeps commands working while
 * the local one is down.
 */
export async function adminFile(paths: Paths, endpoints: readonly string[]): Promise<PlannedFile> {
  const list = [...new Set(endpoints)].join();
  const line = `export ${assignment('LOCKSTEP_ENDPOINTS', list)}`;
  const text = (await readIfAny(paths.admin)) ?? '';
  const known = variablesIn(text).LOCKSTEP_ENDPOINTS === list;
  return {
    path: paths.admin,
    text: known ? text : text.replace(/^export LOCKSTEP_ENDPOINTS=.*$/m, () => line),
    mode: secretMode,
  };
}

/**
 * Drops a removed member's endpoint from admin.env, and returns false if it isn't listed. Matches
 * by peer address, because a member that never started has no other.
 */
export async function forgetEndpoint(machine: Machine, peerAddress: string): Promise<boolean> {
  const { endpoints = [] } = (machine.isRoot && (await adminAccess(machine.paths))) || {};
  const others = endpoints.filter(
    (one) => parseMemberAddress(one, machine.paths.admin).peer !== peerAddress,
  );
  if (others.length === endpoints.length || others.length === 0) return false;
  const file = await adminFile(machine.paths, others);
  await HostChanges.make(machine, (changes) => changes.write(file));
  return true;
}

export function missingInitFileError(missing: string, { settings }: Paths): Error {
  return new Error(
    `this host does not have ${missing}, which "lockstep member init" creates: run this command on the host where you ran init, or restore your copy of its ${settings} here`,
  );
}

export async function loadAuthority(paths: Paths): Promise<Authority> {
  const [cert, key] = [await readIfAny(paths.ca), await readIfAny(paths.caKey)];
  if (cert === undefined) throw missingInitFileError(paths.ca, paths);
  if (key === undefined) throw missingInitFileError(paths.caKey, paths);
  const authority = readAuthority({ cert, key });
  if (authority !== undefined) return authority;
  throw new Error(
    `${paths.ca} and ${paths.caKey} are not the pair created by init: restore them or, if you use your own CA, run "lockstep member add NAME --peer-address HOST:PORT"`,
  );
}

export function stalePasswordError({ admin }: Paths, cause: Error): Error {
  const message = `the store rejected the credentials: put the root password for this store in ${admin}, then source that file again`;
  return new Error(message, { cause });
}
