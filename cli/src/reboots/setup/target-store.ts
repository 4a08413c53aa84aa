/** Decides whether `reboot init` uses this host's member, or a store that runs elsewhere. */
import { type Context, UsageError } from '../../framework/index.ts';
import type { Paths } from '../../host-files/paths.ts';
import { adminAccess } from '../../setup/admin-credentials.ts';
import { dataDirOf, listDataFiles } from '../../setup/data-directory.ts';
import { readIfAny } from '../../setup/host-changes.ts';
import type { MemberOptions } from '../../setup/local-member.ts';
import { hasCustomSettings } from '../../setup/member-yaml.ts';
import { contextOf } from '../../setup/store-access.ts';

/**
 * Returns how to reach the remote store, or undefined to use this host's member.
 * @throws UsageError if an option needs a local member.
 */
export async function remoteStoreOf(
  given: Context,
  paths: Paths,
  { address, tlsSan }: MemberOptions,
): Promise<Context | undefined> {
  const remote = await findRemoteStore(given, paths);
  if (remote === undefined || (address ?? tlsSan) === undefined) return remote;
  throw new UsageError(
    `${address === undefined ? '--tls-san' : '--address'} only applies to this host's member, but ${given.endpointsFrom ?? paths.admin} points to an existing store`,
  );
}

async function findRemoteStore(given: Context, paths: Paths): Promise<Context | undefined> {
  const named = given.endpointsFrom === undefined ? undefined : given;
  // A dry run may lack permission to read the file.
  const admin = await adminAccess(paths).catch(() => undefined);
  if (admin === undefined) return named;
  // Endpoints may name the local member just because the shell has sourced admin.env.
  if (await hasMember(paths)) return named?.endpoints[0] === admin.endpoints[0] ? undefined : named;
  // This is an admin host, which has only a copy of the secrets.
  const { endpoints } = named ?? admin;
  if (!endpoints.some((one) => admin.endpoints.includes(one))) return named;
  return { ...contextOf(given, { ...admin, endpoints }), auth: given.auth ?? admin.login };
}

async function hasMember(paths: Paths): Promise<boolean> {
  if (hasCustomSettings(await readIfAny(paths.member))) return true;
  return (await listDataFiles(await dataDirOf(paths))).length > 0;
}
