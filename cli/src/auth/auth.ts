import { Auth, type Client, LockstepError } from '@lockstep/client';
import { json } from '../output/format.ts';
import { warnOfDisabledAuth, withClient } from '../shell/client.ts';
import type { Context } from '../shell/context.ts';
import { print } from '../shell/io.ts';

export async function authStatus(context: Context): Promise<number> {
  const { io, output } = context;
  return withAuth(context, async (auth) => {
    const { enabled, authRevision } = await auth.status();
    if (output === 'json') await print(io, json({ enabled, authRevision }));
    else await print(io, `Authentication Status: ${enabled}\nAuthRevision: ${authRevision}\n`);
  });
}

/** `auth enable`: if the user root lacks the role root, grants it first, as etcdctl does. */
export async function authEnable(context: Context): Promise<number> {
  const enable = async (client: Client): Promise<number> => {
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
    await print(context.io, 'Authentication Enabled\n');
    return 0;
  };
  return withClient(context, enable, { enablesAuth: true });
}

export async function authDisable(context: Context): Promise<number> {
  return withAuth(context, async (auth) => {
    await auth.disable();
    await print(context.io, 'Authentication Disabled\n');
  });
}

export async function withAuth(
  context: Context,
  use: (auth: Auth) => Promise<void>,
): Promise<number> {
  return withClient(context, async (client) => {
    await use(new Auth(client));
    return 0;
  });
}

/** Like {@link withAuth}, for commands that grant or revoke. Warns if the change has no effect yet. */
export async function changeRights(
  context: Context,
  change: (auth: Auth) => Promise<void>,
): Promise<number> {
  return withAuth(context, async (auth) => {
    // Read before the change, which may take a right from the caller.
    const status = await auth.status().catch(unlessRefused);
    await change(auth);
    if (status?.enabled === false) warnOfDisabledAuth(context);
  });
}

/** An etcd 3.4 behind a gateway cannot tell whether authentication is enabled. */
function unlessRefused(error: unknown): undefined {
  if (error instanceof LockstepError && !error.retryable) return undefined;
  throw error;
}
