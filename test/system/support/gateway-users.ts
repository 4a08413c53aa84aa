import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Auth, Client } from '@lockstep/client';
import { receiptPrefix } from '../../../server/src/gateway/exactly-once/hide-receipts.ts';
import { startGateways } from '../../support/gateways/gateways.ts';
import { type TestLike, temporaryDirectory } from '../../support/processes/processes.ts';

export interface GatewaysWithUsers {
  readonly endpoints: readonly string[];
  /** The client of root. */
  readonly client: Client;
  readonly auth: Auth;
}

const root = { name: 'root', password: 'secret' };

/**
 * Starts an etcd with authentication, and gateways. The user ada with the password "old" may read
 * and write `config/`.
 */
export async function startWithUsers(
  t: TestLike,
  { flags = [], gateways = 1 }: { readonly flags?: readonly string[]; readonly gateways?: number },
): Promise<GatewaysWithUsers> {
  const { endpoints } = await startGateways(t, { flags, gateways });
  await using anonymous = new Client({ endpoints });
  const auth = new Auth(anonymous);
  await auth.addUser(root.name, root.password);
  await auth.grantRole('root', 'root');
  await auth.addRole('app');
  await auth.grantPermission('app', 'readwrite', { prefix: 'config/' });
  await auth.grantPermission('app', 'readwrite', { prefix: Buffer.from(receiptPrefix, 'latin1') });
  await addAda(auth, 'old');
  await auth.enable();
  const client = new Client({ endpoints, auth: root });
  t.after(() => client.close());
  return { endpoints, client, auth: new Auth(client) };
}

export async function addAda(auth: Auth, password: string): Promise<void> {
  await auth.addUser('ada', password);
  await auth.grantRole('ada', 'app');
}

/**
 * Returns etcd's flag for tokens that are valid for `ttlSeconds`, and until the next change of a
 * user or role.
 */
export function jwtFlag(ttlSeconds: number): readonly string[] {
  const directory = temporaryDirectory();
  const keys = generateKeyPairSync('rsa', {
    modulusLength: 2048,
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
  });
  const [secret, open] = [join(directory, 'private.pem'), join(directory, 'public.pem')];
  writeFileSync(secret, keys.privateKey);
  writeFileSync(open, keys.publicKey);
  const files = `pub-key=${open},priv-key=${secret}`;
  return ['--auth-token', `jwt,${files},sign-method=RS256,ttl=${ttlSeconds}s`];
}
