import type { Auth, Client } from '@lockstep/client';
import {
  type Context,
  defineCommand,
  group,
  show,
  warnOfDisabledAuth,
  withClient,
} from '../framework/index.ts';

export const auth = group({
  name: 'auth',
  summary: 'enable or disable authentication',
  description:
    'Enables and disables authentication. When it is enabled, every request must be made as a ' +
    "user (--user or --token), and that user's roles determine which keys it can read and write.",
  commands: [
    defineCommand({
      usage: 'enable',
      summary: 'enable authentication',
      description:
        'Enables authentication. The root user must already exist, and is granted the root role ' +
        'if necessary.',
      examples: `
lockstep user add root --new-user-password secret
lockstep auth enable
lockstep get hello --user root:secret
# disable authentication
lockstep auth disable --user root:secret
lockstep user delete root`,
      table: 'as text',
      async run(context) {
        await withClient(context, enable, { enablesAuth: true });
        return { text: 'Authentication Enabled\n' };
      },
    }),
    defineCommand({
      usage: 'disable',
      summary: 'disable authentication',
      description: 'Disables authentication. Users and roles are kept.',
      examples: 'lockstep auth disable',
      table: 'as text',
      async run(context) {
        await withAuth(context, (auth) => auth.disable());
        return { text: 'Authentication Disabled\n' };
      },
    }),
    defineCommand({
      usage: 'status',
      summary: 'show whether authentication is enabled',
      description: 'Prints whether authentication is enabled, and the auth revision.',
      examples: 'lockstep auth status',
      table: 'as text',
      async run(context) {
        const { enabled, authRevision } = await withAuth(context, (auth) => auth.status());
        return {
          json: { enabled, authRevision },
          text: [`Authentication Status: ${enabled}`, `AuthRevision: ${authRevision}`],
        };
      },
    }),
  ],
});

/** Enables authentication. Like etcdctl, grants the root role to the root user if necessary. */
async function enable(client: Client): Promise<void> {
  const { Auth, LockstepError } = await import('@lockstep/client');
  const auth = new Auth(client);
  try {
    await auth.enable();
  } catch (error) {
    if (!(error instanceof LockstepError) || error.code !== 'root_role_missing') throw error;
    await auth.addRole('root').catch((reason: unknown) => {
      if (!(reason instanceof LockstepError) || reason.code !== 'role_exists') throw reason;
    });
    await auth.grantRole('root', 'root');
    await auth.enable();
  }
}

export async function withAuth<Result>(
  context: Context,
  use: (auth: Auth) => Promise<Result>,
): Promise<Result> {
  const { Auth } = await import('@lockstep/client');
  return withClient(context, (client) => use(new Auth(client)));
}

/**
 * Runs a grant or revocation and prints `text`. Warns if authentication is disabled, because the
 * change then has no effect yet.
 */
export async function changePermissions(
  context: Context,
  change: (auth: Auth) => Promise<unknown>,
  text: string,
): Promise<number> {
  return withAuth(context, async (auth) => {
    // Read this first, because the change may revoke the caller's own permissions.
    const isEnabled = await isAuthEnabled(auth);
    await change(auth);
    const exitCode = await show(context, { text });
    if (isEnabled === false) warnOfDisabledAuth(context);
    return exitCode;
  });
}

/**
 * Returns undefined if the store can't report its auth status, as with etcd 3.4 behind a gateway.
 */
export async function isAuthEnabled(auth: Auth): Promise<boolean | undefined> {
  const { LockstepError } = await import('@lockstep/client');
  try {
    return (await auth.status()).enabled;
  } catch (error) {
    if (error instanceof LockstepError && !error.retryable) return undefined;
    throw error;
  }
}
