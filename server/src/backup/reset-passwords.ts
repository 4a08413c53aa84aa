/** Resets passwords in a restored state, before any member serves it. */
import { root } from '../core/auth/auth-state.ts';
import type { AuthTable } from '../core/auth/auth-table.ts';
import { SystemCredentials } from '../io/passwords-and-tokens.ts';
import { SimpleTokens } from '../io/simple-tokens.ts';

export interface Login {
  readonly name: string;
  readonly password: string;
}

/**
 * Makes these logins work, and enables authentication. Other users are unchanged.
 * @throws Error if a password is too long, or there is no root user.
 */
export async function resetPasswords(auth: AuthTable, logins: readonly Login[]): Promise<void> {
  const credentials = new SystemCredentials(new SimpleTokens(0));
  try {
    for (const login of logins) await resetPassword(auth, login, credentials);
    const refusal =
      auth.apply({ action: 'userGrantRole', name: root, role: root }) ??
      auth.apply({ action: 'authEnable', secret: credentials.generateSecret() });
    if (refusal !== undefined) throw new Error('cannot enable authentication without a root user');
  } finally {
    await credentials.close();
  }
}

async function resetPassword(
  auth: AuthTable,
  { name, password }: Login,
  credentials: SystemCredentials,
): Promise<void> {
  const { enabled, secret, users, roles } = auth.state;
  const user = users.get(name);
  // Leave a matching password alone, so that the user's auth tokens stay valid.
  if (user?.passwordHash && (await credentials.matches(password, user.passwordHash))) return;
  // Replace the whole record, because no command gives a certificate-only user a password.
  const revision = auth.state.revision + 1;
  const replacement = {
    name,
    passwordHash: await credentials.hash(password),
    noPassword: false,
    passwordRevision: revision,
    roles: user?.roles ?? [],
  };
  auth.restore({ enabled, secret, revision, roles, users: new Map(users).set(name, replacement) });
}
