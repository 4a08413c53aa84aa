import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Auth, Client } from '@lockstep/client';
import { Election } from '@lockstep/election';
import { Mutex, RwLock, Semaphore } from '@lockstep/locks';
import { startMember } from '@lockstep/server';
import { TestAuthority } from '../../test/support/certificates.ts';
import { lockstep, type Outcome } from '../../test/support/command.ts';
import { rowsOf } from './support/outcomes.ts';

interface Store {
  /** Authenticates as root. */
  readonly client: Client;
  /** Runs `inspect lock` with the certificate of the user `joe`. */
  list(...flags: string[]): Promise<Outcome>;
  /** Writes a key with the lease 7. */
  enqueue(key: string): Promise<unknown>;
}

async function startStore(t: TestContext): Promise<Store> {
  const authority = new TestAuthority(t);
  const { ca, caFile } = authority;
  const { cert, key, certFile, keyFile } = authority.issue('root');
  const joe = authority.issue('joe');
  const dataDir = mkdtempSync(join(tmpdir(), 'lockstep-active-locks-'));
  const tls = { certFile, keyFile, trustedCaFile: caFile, clientCertAuth: true };
  const member = await startMember({
    dataDir,
    listen: '127.0.0.1:0',
    walSegmentBytes: 2 ** 20,
    ...tls,
  });
  const endpoints = `https://${member.clientAddress}`;
  const client = new Client({ endpoints, tls: { ca, cert, key } });
  t.after(async () => {
    await client.close({ drainMs: 0 });
    await member.close();
    rmSync(dataDir, { recursive: true });
  });
  await client.leases.grant({ ttl: 600, id: '7' });
  const asJoe = ['--cacert', caFile, '--cert', joe.certFile, '--key', joe.keyFile];
  return {
    client,
    list: (...flags) => lockstep(['inspect', 'lock', '--endpoints', endpoints, ...asJoe, ...flags]),
    enqueue: (entry) => client.put(entry, '', { lease: '7' }),
  };
}

test('inspect lock without a name lists every kind of lock, but no jobs or other keys', async (t) => {
  const { client, list, enqueue } = await startStore(t);
  const show = async (...flags: string[]): Promise<string> => String((await list(...flags)).stdout);
  await enqueue('services/web-1');
  await enqueue('report/7.job-a');
  assert.equal(await show(), 'no active locks\n');

  await new Mutex(client, 'a\x1b[2J', { identity: 'al\nice' }).acquire();
  await enqueue('a\x1b[2J/7.mutex-a');
  await new RwLock(client, 'b', { identity: 'bob' }).read.acquire();
  for (const identity of 'wxyz') await new Semaphore(client, 'c', { limit: 5, identity }).acquire();
  await new Election(client, 'd', { identity: 'dan' }).campaign();
  await enqueue('e/7');
  assert.deepEqual((await show()).trimEnd().split('\n'), [
    'a\\x1b[2J (mutex): held by al\\nice; 1 waiting',
    'b (rwlock): held by bob',
    'c (semaphore): held by w, x, y and 1 more',
    'd (election): held by dan',
    'e (unknown): held by the owner of lease 7',
  ]);
  assert.equal(rowsOf(await show('-w', 'table'))[1], '│ a\\x1b[2J │ mutex │ al\\nice │ 1 │');
  const [{ name, kind, holders, waiting }] = JSON.parse(await show('-w', 'json')).locks;
  assert.deepEqual(
    [name, kind, holders[0].identity, waiting[0].lease],
    ['a\x1b[2J', 'mutex', 'al\nice', '7'],
  );
});

test('the list is complete even with many locks, some of which cannot be read', async (t) => {
  const { list, enqueue } = await startStore(t);
  await Promise.all(Array.from({ length: 120 }, (_, at) => enqueue(`order/${at}/7.mutex-a`)));
  await enqueue('no-limit/permits/7.semaphore-a');
  await enqueue(`${'long'.repeat(300)}/7`);
  const { locks } = JSON.parse(String((await list('-w', 'json')).stdout));
  assert.equal(locks.length, 122);
  assert.match(locks[0].error, /is longer than/);
  assert.match(locks[1].error, /does not exist/);
});

test('users see the locks that they may read, with a password or a certificate', async (t) => {
  const { client, list, enqueue } = await startStore(t);
  for (const name of ['ann/a', 'joe/a', 'secret/a']) await enqueue(`${name}/7.mutex-a`);
  const auth = new Auth(client);
  for (const name of ['root', 'ann', 'joe', 'guest']) await auth.addUser(name, 'pw');
  for (const name of ['ann', 'joe']) {
    await auth.addRole(name);
    await auth.grantRole(name, name);
    await auth.grantPermission(name, 'read', { prefix: `${name}/` });
    await auth.grantPermission(name, 'readwrite', { prefix: `${name}/a/` });
    await auth.grantPermission(name, 'read', { key: 'motd' });
    await auth.grantPermission(name, 'write', { prefix: 'secret/' });
  }
  await auth.grantRole('root', 'root');
  await auth.enable();
  for (const [name, flags] of Object.entries({ joe: [], ann: ['--user', 'ann:pw'] })) {
    const { stdout, stderr, exitCode } = await list(...flags);
    assert.match(stderr, /only the locks you have permission to read/);
    assert.equal(String(stdout), `${name}/a (mutex): held by the owner of lease 7\n`);
    assert.equal(exitCode, 0);
  }
  const { stderr, exitCode } = await list('--user', 'guest:pw');
  assert.match(stderr, /permission denied.*lockstep inspect lock NAME/s);
  assert.equal(exitCode, 1);
});
