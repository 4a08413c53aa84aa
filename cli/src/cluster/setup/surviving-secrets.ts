/** Collects the secrets that survived the loss of a cluster, and creates the missing ones. */
import { createPrivateKey } from 'node:crypto';
import { existsSync } from 'node:fs';
import type { Login } from '@lockstep/server/internal/backup';
import { type Authority, isAuthorityKey } from '../../certificates/certificate.ts';
import type { Paths } from '../../host-files/paths.ts';
import { loadAuthority } from '../../setup/admin-credentials.ts';
import { authorityFiles, newAuthority, newRootPassword } from '../../setup/first-member-files.ts';
import { type PlannedFile, publicMode, readIfAny } from '../../setup/host-changes.ts';
import { readKeyIfAny } from '../../setup/member-certificate.ts';
import type { StoreAccess } from '../../setup/store-access.ts';

export interface RecoveredAuthority {
  readonly ca: Authority;
  readonly files: readonly PlannedFile[];
  /** True if the key was lost, so that no client trusts this CA yet. */
  readonly isNew: boolean;
}

export async function recoverAuthority(paths: Paths): Promise<RecoveredAuthority> {
  const [cert, key] = [await readIfAny(paths.ca), await readKeyIfAny(paths.caKey)];
  if (key !== undefined) {
    const ca = cert === undefined ? await authorityFromKey(paths, key) : await loadAuthority(paths);
    return { ca, files: authorityFiles(paths, ca), isNew: false };
  }
  const ca = await newAuthority();
  const aside = `${paths.ca}.old`;
  const kept =
    cert === undefined || existsSync(aside) ? [] : [{ path: aside, text: cert, mode: publicMode }];
  return { ca, files: [...kept, ...authorityFiles(paths, ca)], isNew: true };
}

async function authorityFromKey({ caKey }: Paths, key: string): Promise<Authority> {
  const privateKey = createPrivateKey(key);
  if (isAuthorityKey(privateKey)) return { ...(await newAuthority(privateKey)), key };
  throw new Error(`${caKey} was not created by init: move it aside to get a new CA`);
}

/** Returns root's login from admin.env, or else from root.password, or else with a new password. */
export async function recoverLogin(paths: Paths, admin: StoreAccess | undefined): Promise<Login> {
  if (admin?.login?.password) return admin.login;
  if (existsSync(paths.admin)) {
    throw new Error(
      `${paths.admin} has no password or was not written by init, so nothing was changed; move it aside to get a new one`,
    );
  }
  const saved = (await readIfAny(paths.rootPassword))?.trim();
  return { name: 'root', password: saved || newRootPassword() };
}
