/**
 * Runs Debian's two Python clients of etcd against Lockstep, and against etcd to check the test
 * itself. Each script prints the results of its calls.
 */

import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { noEtcd } from '../../support/etcd/etcd-process.ts';
import { freePorts } from '../../support/network/ports.ts';
import type { Deployment } from '../../support/processes/deployment.ts';
import { lockstep, Program, temporaryDirectory } from '../../support/processes/processes.ts';
import { serveEtcd, serveLockstep } from './clients/served.ts';

/** Debian's interpreter, which finds Debian's packages. PATH may name another interpreter. */
const python = '/usr/bin/python3';
const run = promisify(execFile);

const missing = (module: string): string | false =>
  spawnSync(python, ['-c', `import ${module}`]).status === 0
    ? false
    : `${module} is missing; install Debian's package python3-${module}`;

const clients = [
  {
    name: 'python3-etcd3 (gRPC)',
    script: 'grpc-client.py',
    skip: missing('etcd3'),
    prints: [
      'get 1 1 0',
      'absent (None, None)',
      'previous 1',
      'create False True',
      'replace False True',
      'delete True False',
      "prefix [('r/a', 'A'), ('r/b', 'B'), ('r/c', 'C')]",
      "sorted [('r/b', 'B'), ('r/a', 'A'), ('r/c', 'C')]",
      "range [('r/a', 'A'), ('r/b', 'B')]",
      "keys [('r/a', ''), ('r/b', ''), ('r/c', '')]",
      'delete prefix 3 []',
      "transaction True [('one', '3')] [('new', 'n')]",
      "otherwise False [('new', 'n')]",
      "lease 60 True ['leased']",
      'kept [60]',
      'revoked (None, None)',
      'watch PutEvent w/a 1 ',
      'watch PutEvent w/a 2 1',
      'watch DeleteEvent w/a  2',
      'canceled []',
      'nothing happened',
      'lock True 10',
      'unlocked False True',
      "members [('a', 1)]",
      'status a True True',
      'alarms []',
      'hash True',
      'snapshot True',
      'refused _InactiveRpcError INVALID_ARGUMENT etcdserver: key is not provided',
    ],
  },
  {
    name: 'python3-etcd3gw (JSON)',
    script: 'gateway-client.py',
    skip: missing('etcd3gw'),
    prints: [
      "put True [b'1'] []",
      'meta 1 True',
      'create False True',
      'replace False True',
      'delete True False',
      "prefix [('r/a', 'A'), ('r/b', 'B'), ('r/c', 'C')]",
      "sorted [('r/b', 'B'), ('r/a', 'A'), ('r/c', 'C')]",
      "all [('one', '3'), ('r/a', 'A'), ('r/b', 'B'), ('r/c', 'C')]",
      'delete prefix True []',
      "lease True [b'leased'] 60",
      'revoked True []',
      "watch PUT b'w/a' b'1'",
      "watch DELETE b'w/a' None",
      'nothing happened',
      'lock True True False 10',
      'unlocked True True True',
      "members ['a']",
      'status True',
      'refused Etcd3Exception {"error":"etcdserver: key is not provided","message":"etcdserver: key is not provided","code":3}',
    ],
  },
];

const stores = [
  { name: 'Lockstep', serve: serveLockstep, skip: false },
  { name: 'etcd itself', serve: serveEtcd, skip: noEtcd },
];

async function assertPrints(script: string, args: readonly string[], expected: readonly string[]) {
  const file = fileURLToPath(new URL(`clients/${script}`, import.meta.url));
  const options = { timeout: 60_000 };
  const { stdout, stderr } = await run(python, [file, ...args], options).catch((error: unknown) => {
    // The output of a failed script says more than its exit code.
    if (error instanceof Error && 'stdout' in error && 'stderr' in error) {
      return { stdout: String(error.stdout), stderr: String(error.stderr) };
    }
    throw error;
  });
  assert.deepEqual(stdout.split('\n').slice(0, -1), expected, stderr);
}

for (const { name, script, skip: noClient, prints } of clients) {
  for (const { name: storeName, serve, skip: noStore } of stores) {
    describe(`${name} with ${storeName}`, { skip: noClient || noStore }, () => {
      let served: Deployment;
      before(async () => {
        served = await serve(1);
      });
      after(() => served?.kill());

      test('prints the expected results', () => assertPrints(script, served.endpoints, prints));
    });
  }
}

// Without TLS, gRPC's Python library does not send the token to any store.
test('python3-etcd3 logs in over TLS', { skip: missing('etcd3') }, async (t) => {
  const directory = temporaryDirectory();
  assert.equal((await lockstep(['certs', 'dev'], { directory })).code, 0);
  const [port, peerPort] = await freePorts(2);
  const member = new Program(
    [
      ...['serve', '--data-dir', 'data', '--peer-listen', `127.0.0.1:${peerPort}`],
      ...['--listen', `127.0.0.1:${port}`],
      ...['--cert-file', 'certs/server.pem', '--key-file', 'certs/server-key.pem'],
    ],
    { directory },
  );
  t.after(async () => {
    member.kill('SIGKILL');
    await member.exited;
  });
  await member.serving;
  await assertPrints(
    'grpc-login.py',
    [`127.0.0.1:${port}`, join(directory, 'certs/ca.pem')],
    [
      "root b'1'",
      "watch b'2'",
      'wrong etcdserver: authentication failed, invalid user ID or password',
      'anonymous etcdserver: user name is empty',
    ],
  );
});
