/** Real processes that block their event loops. They use the built packages, as the thread must. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Auth, Client } from '@lockstep/client';
import { Mutex } from '@lockstep/locks';
import { startMember } from '@lockstep/server';
import { build } from 'esbuild';
import { TestAuthority } from '../../support/certificates.ts';
import { TcpProxy } from '../../support/network/tcp-proxy.ts';
import { Program, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const preamble = `
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, Session } from '@lockstep/client';
import { Election, PeriodicJob } from '@lockstep/election';
import { Mutex } from '@lockstep/locks';
const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
/** Blocks for two TTLs under a lock, after the first step. Prints the outcome. */
const blockUnderLock = (client, first = () => {}, Lock = Mutex) =>
  new Lock(client, 'db', { ttl: 4 })
    .run(async (lock) => {
      await first(lock);
      block(8_000);
    })
    .then(() => console.log('still held'), (error) => console.log(error.message))
    .finally(() => client.close({ drainMs: 0 }));
`;

function start(t: TestContext, endpoints: string, source: string, options = {}) {
  const program = new Program(['--input-type=module', '-e', preamble + source], {
    executable: process.execPath,
    directory: root,
    variables: { LOCKSTEP_ENDPOINTS: endpoints },
    ...options,
  });
  t.after(() => program.kill('SIGKILL'));
  return program;
}

async function assertStillHeld(program: Program): Promise<void> {
  const { code } = await program.ended();
  assert.match(program.stdout, /still held\n$/);
  assert.deepEqual([code, program.stderr], [0, '']);
}

async function memberOf(t: TestContext, options = {}): Promise<string> {
  const dataDir = temporaryDirectory();
  const member = await startMember({ dataDir, listen: '127.0.0.1:0', ...options });
  t.after(() => member.close());
  return member.clientAddress;
}

async function tlsMemberOf(t: TestContext) {
  const authority = new TestAuthority(t);
  const { certFile, keyFile } = authority.issue('member');
  const endpoint = `https://${await memberOf(t, { certFile, keyFile })}`;
  return { endpoint, ca: `readFileSync(${JSON.stringify(authority.caFile)}, 'utf8')` };
}

/** Returns a module with a second copy of the library. */
async function bundledCopy(): Promise<string> {
  const outfile = join(temporaryDirectory(), 'copy.mjs');
  const stdin = { contents: "export { Mutex } from '@lockstep/locks';", resolveDir: root };
  await build({ stdin, outfile, bundle: true, format: 'esm', platform: 'node' });
  return outfile;
}

async function enableAuth(client: Client, password: string): Promise<void> {
  const auth = new Auth(client);
  await auth.addUser('root', password);
  await auth.grantRole('root', 'root');
  await auth.enable();
}

describe('a blocked holder keeps its lock', { concurrency: 3 }, () => {
  test('if the lock and the client come from different copies of the library', async (t) => {
    const source = `
      const copy = await import(${JSON.stringify(await bundledCopy())});
      await blockUnderLock(Client.fromEnv(), undefined, copy.Mutex);`;
    await assertStillHeld(start(t, await memberOf(t), source));
  });

  test('if only the main thread trusts the CA', async (t) => {
    const { endpoint, ca } = await tlsMemberOf(t);
    const source = `
      (await import('node:tls')).setDefaultCACertificates([${ca}]);
      await blockUnderLock(Client.fromEnv());`;
    await assertStillHeld(start(t, endpoint, source));
  });

  test('if the TLS settings include a function', async (t) => {
    const { endpoint, ca } = await tlsMemberOf(t);
    const source = `
      const tls = () => ({ ca: ${ca}, checkServerIdentity() {} });
      await blockUnderLock(new Client({ endpoints: process.env.LOCKSTEP_ENDPOINTS, tls }));`;
    await assertStillHeld(start(t, endpoint, source));
  });

  test('if its auth token expires meanwhile', async (t) => {
    const endpoints = await memberOf(t, { authTokenTtl: 2 });
    await using client = new Client({ endpoints });
    await enableAuth(client, 'secret');
    const source = `
      await blockUnderLock(Client.fromEnv({ auth: { name: 'root', password: 'secret' } }));`;
    await assertStillHeld(start(t, endpoints, source));
  });

  test('if its password was changed earlier, and its auth callback failed at first', async (t) => {
    const endpoints = await memberOf(t);
    await using client = new Client({ endpoints });
    await enableAuth(client, 'old');
    const source = `
      const { Auth } = await import('@lockstep/client');
      let [calls, password] = [0, 'old'];
      const auth = async () => {
        if (calls++ === 0) throw new Error('sealed');
        return { name: 'root', password };
      };
      const client = Client.fromEnv({ auth });
      await blockUnderLock(client, async () => {
        await new Auth(client).changePassword('root', 'new');
        password = 'new';
        await sleep(4_000);
      });`;
    await assertStillHeld(start(t, endpoints, source));
  });

  test('if the thread could not start at first, for lack of files', async (t) => {
    const source = `
      const { closeSync, openSync } = await import('node:fs');
      process.removeAllListeners('warning').on('warning', ({ code }) => console.log(code));
      const client = Client.fromEnv();
      const session = await Session.open(client, { ttl: 4 });
      const files = [];
      try {
        for (;;) files.push(openSync('/dev/null'));
      } catch {}
      await new Mutex(session, 'db').run(async (lock) => {
        await sleep(500);
        for (const file of files) closeSync(file);
        await sleep(3_000);
        block(8_000);
      });
      console.log('still held');
      await client.close();`;
    const program = start(t, await memberOf(t), source, { openFilesMax: 256 });
    await assertStillHeld(program);
    assert.match(program.stdout, /LOCKSTEP_NO_RENEWAL_THREAD/);
  });

  for (const usesTls of [false, true]) {
    test(`if its member has a name, and the thread pool is full (TLS: ${usesTls})`, async (t) => {
      const { endpoint, ca } = usesTls ? await tlsMemberOf(t) : { endpoint: await memberOf(t) };
      const pipe = join(temporaryDirectory(), 'pipe');
      execFileSync('mkfifo', [pipe]);
      const source = `
        const { open, openSync } = await import('node:fs');
        const tls = ${usesTls ? `{ ca: ${ca} }` : undefined};
        const client = new Client({ endpoints: process.env.LOCKSTEP_ENDPOINTS, tls });
        await blockUnderLock(client, () => {
          for (let at = 0; at < 4; at++) open(${JSON.stringify(pipe)}, () => {});
        });
        openSync(${JSON.stringify(pipe)}, 'w');`;
      await assertStillHeld(start(t, endpoint.replace('127.0.0.1', 'localhost'), source));
    });
  }

  test('if the date is mocked', async (t) => {
    const source = `
      const { now } = Date;
      Date.now = () => now() - 365 * 86_400_000;
      await blockUnderLock(Client.fromEnv());`;
    await assertStillHeld(start(t, await memberOf(t), source));
  });

  test('if its first endpoint now belongs to another cluster', async (t) => {
    const [own, other] = [await memberOf(t), await memberOf(t)];
    const proxy = await TcpProxy.start(other);
    t.after(() => proxy.close());
    proxy.silence();
    const go = join(temporaryDirectory(), 'go');
    const source = `
      await blockUnderLock(Client.fromEnv(), async () => {
        console.log('in');
        while (!existsSync(${JSON.stringify(go)})) await sleep(20);
      });`;
    const program = start(t, `${proxy.address},${own}`, source);
    await program.said(/in\n/);
    proxy.restore();
    writeFileSync(go, '');
    await assertStillHeld(program);
  });
});

test('a holder whose thread could not renew is told why', async (t) => {
  const endpoints = await memberOf(t);
  await using client = new Client({ endpoints });
  await enableAuth(client, 'old');
  const source = `
    const client = Client.fromEnv({ auth: { name: 'root', password: 'old' } });
    const { Auth } = await import('@lockstep/client');
    await blockUnderLock(client, () => new Auth(client).changePassword('root', 'new'));`;
  const program = start(t, endpoints, source);
  await program.ended();
  const why =
    /the event loop was blocked, and the worker thread could not renew the lease: .*password/;
  assert.match(program.stdout, why);
  assert.match(program.stderr, why);
});

test('a job’s maxMs frees a lock from another copy of the library', async (t) => {
  const endpoints = await memberOf(t);
  const source = `
    const copy = await import(${JSON.stringify(await bundledCopy())});
    const client = Client.fromEnv();
    const hang = () => (console.log('hung'), block(600_000));
    const task = () => new copy.Mutex(client, 'db', { ttl: 4 }).run(hang);
    await new PeriodicJob(client, 'job', { everyMs: 3_600_000, maxMs: 2_000, task }).run();`;
  await start(t, endpoints, source).said(/hung/);
  await using client = new Client({ endpoints });
  assert.equal(await new Mutex(client, 'db').run(() => 'mine', { timeoutMs: 60_000 }), 'mine');
});

test('a restart of the store gives a lost session’s key a new TTL, although a task shares its lease', async (t) => {
  const cluster = await startCluster(t, 1);
  const source = `
    const client = Client.fromEnv();
    await new Mutex(client, 'task', { ttl: 4 }).run(async ({ lost, session }) => {
      await client.put('service', 'up', { lease: session.leaseId });
      console.log('in');
      lost.onabort = () => setTimeout(console.log, 1_000, 'expired');
      await sleep(600_000);
    });`;
  const program = start(t, cluster.endpoints.join(), source);
  await program.said(/in\n/);
  const [member] = cluster.members;
  await member.kill();
  await program.said(/expired/);
  const restartedAt = performance.now();
  member.start();
  await using client = new Client({ endpoints: cluster.endpoints });
  await until('the key has expired', async () => (await client.get('service')) === undefined);
  const waitedMs = performance.now() - restartedAt;
  assert.ok(waitedMs >= 3_500, `after ${waitedMs} ms`);
  assert.equal(await new Mutex(client, 'task').tryAcquire(), undefined);
});

test('a hung holder with many locks and large keys stalls no other queue, and loses its locks with its lease', async (t) => {
  const endpoints = await memberOf(t);
  await using client = new Client({ endpoints });
  const wanted = await new Mutex(client, 'wanted').acquire();
  const source = `
    const client = Client.fromEnv();
    const session = await Session.open(client, { ttl: 4 });
    for (const key of 'abcdef')
      await client.put(key, 'x'.repeat(1_000_000), { lease: session.leaseId });
    const lockOf = (name) => new Mutex(session, name);
    await Promise.all(Array.from({ length: 500 }, (_, at) => lockOf('held/' + at).acquire()));
    await new Promise((onQueued) => lockOf('wanted').acquire({ onQueued }));
    console.log('hung');
    block(600_000);`;
  await start(t, endpoints, source).said(/hung/);
  await wanted.release();
  await new Mutex(client, 'wanted').acquire({ timeoutMs: 60_000 });
  const held = () => client.range({ prefix: 'held/' });
  const { count, kvs } = await held();
  assert.equal(count, 500);
  await client.leases.revoke(kvs[0].lease);
  await until('its locks are free', async () => (await held()).count === 0);
});

test('sessions and clients that come and go share one thread, and rarely ask for credentials', async (t) => {
  const source = `
    let [threads, calls] = [0, 0];
    process.on('worker', () => threads++);
    const auth = () => (calls++, { name: 'ada', password: 'not checked' });
    const client = Client.fromEnv({ auth });
    for (let at = 0; at < 20; at++) {
      const session = await Session.open(client);
      await new Mutex(session, 'a').run(() => {});
      await session.close();
      await (await new Election(client, 'e').campaign()).resign();
      const own = Client.fromEnv();
      await new Mutex(own, 'a').run(() => {});
      await own.close();
    }
    await client.close();
    console.log(JSON.stringify({ threads, calls }));`;
  const program = start(t, await memberOf(t), source);
  assert.equal((await program.ended()).code, 0);
  const { threads, calls } = JSON.parse(program.stdout);
  assert.equal(threads, 1);
  assert.ok(calls <= 3, `${calls} calls`);
});
