import { released } from './latest.ts';
import { users } from './stored-values.ts';

const { Auth, Client } = released.client;

/**
 * Writes users, roles and permissions: some before a snapshot, and the others after it, so that they are in the log.
 */
export async function writeUsers(address: string): Promise<void> {
  {
    await using client = new Client({ endpoints: address });
    const auth = new Auth(client);
    await auth.addUser('root', users.root);
    await auth.addUser('reader', users.reader);
    await auth.addUser('certificate', undefined);
    await auth.addRole('root');
    await auth.grantRole('root', 'root');
    await auth.addRole('reading');
    await auth.grantPermission('reading', 'read', { prefix: 'config/' });
    await auth.grantRole('reader', 'reading');
    await auth.enable();
  }
  await using client = new Client({
    endpoints: address,
    auth: { name: 'root', password: users.root },
  });
  const auth = new Auth(client);
  await client.put('config/size', '1');
  await client.put('large', 'large value '.repeat(20_000));
  await client.put('after the snapshot', '1');
  await auth.addUser('writer', 'replaced');
  await auth.changePassword('writer', users.writer);
  await auth.addRole('writing');
  await auth.grantPermission('writing', 'readwrite', { prefix: 'config/' });
  await auth.grantPermission('writing', 'write', 'log');
  await auth.grantRole('writer', 'reading');
  await auth.grantRole('writer', 'writing');
  await auth.addUser('gone', users.writer);
  await auth.deleteUser('gone');
  await client.compact(1_000_000, { advance: true });
  await client.put('after the advance', '1');
}

/** Writes the same users with fewer permissions, through a gateway to an etcd. */
export async function writeEtcdUsers(address: string): Promise<void> {
  await using client = new Client({ endpoints: address });
  const auth = new Auth(client);
  await auth.addUser('root', users.root);
  await auth.addUser('reader', users.reader);
  await auth.addUser('writer', users.writer);
  await auth.addRole('root');
  await auth.grantRole('root', 'root');
  await auth.addRole('reading');
  await auth.grantPermission('reading', 'read', { prefix: 'config/' });
  await auth.addRole('writing');
  await auth.grantPermission('writing', 'readwrite', { prefix: 'config/' });
  // The gateway records the writes of its clients there.
  const records = Buffer.from('\xfflockstep/', 'latin1');
  await auth.grantPermission('writing', 'readwrite', { prefix: records });
  await auth.grantRole('reader', 'reading');
  await auth.grantRole('writer', 'writing');
  await auth.enable();
}
