import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { createConnection, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { RequestError } from '@lockstep/client/internal/protocol';
import { lockstep } from '../../test/support/command.ts';
import { openApis } from '../../test/support/members/apis.ts';
import { backupOf, openSecuredApis } from '../../test/support/members/secured-apis.ts';
import { assertEnds } from './support/outcomes.ts';

function directory(t: TestContext): string {
  const made = mkdtempSync(join(tmpdir(), 'lockstep-save-'));
  t.after(() => rmSync(made, { recursive: true, force: true }));
  return made;
}

test('snapshot save supports TLS and authentication', async (t) => {
  const { authority, certificate, apis, store, credentials } = await openSecuredApis(t);
  credentials.generateSecret = () => 'of the backup';
  const into = directory(t);
  const file = join(into, 'backup.snap');
  const tls = ['--cacert', authority.caFile, '--cert', certificate.certFile];
  const secured = ['--endpoints', `https://${apis.address}`, ...tls, '--key', certificate.keyFile];
  const save = ['snapshot', 'save', file, ...secured];
  assertEnds(
    await lockstep(save),
    1,
    /user name not found\n.*\n {2}without --user, the client certificate's common name is used as the username/,
  );
  assertEnds(await lockstep([...save, '--user', 'root:no']), 1, /invalid user ID or password/);
  assert.deepEqual(readdirSync(into), []);
  const { exitCode, stderr } = await lockstep([...save, '--user', 'root:root']);
  assert.equal(exitCode, 0, stderr);
  assert.deepEqual(
    new Uint8Array(readFileSync(file)),
    await backupOf(store, credentials.generateSecret),
  );
});

test('a new backup is private, and a replaced one keeps its mode', async (t) => {
  const { apis } = await openApis(t);
  const file = join(directory(t), 'backup.snap');
  const savedMode = async () => {
    const words = ['snapshot', 'save', file, '--force', '--endpoints', apis.address];
    assert.equal((await lockstep(words)).exitCode, 0);
    return statSync(file).mode & 0o777;
  };
  assert.equal(await savedMode(), 0o600);
  chmodSync(file, 0o640);
  assert.equal(await savedMode(), 0o640);
});

test('snapshot save --force replaces no pipe, and no file behind a link', async (t) => {
  const { apis } = await openApis(t);
  const [file = '', link = '', pipe = ''] = ['file', 'link', 'pipe'].map((name) =>
    join(directory(t), name),
  );
  const save = (path: string) =>
    lockstep(['snapshot', 'save', path, '--force', '--endpoints', apis.address]);
  execFileSync('mkfifo', [pipe]);
  assertEnds(await save(pipe), 1, /is not a regular file/);
  writeFileSync(file, 'old');
  symlinkSync(file, link);
  assert.equal((await save(link)).exitCode, 0);
  assert.equal(readFileSync(file, 'utf8'), 'old');
});

test('snapshot save removes the temporary files of earlier killed saves, but not recent ones', async (t) => {
  const { apis } = await openApis(t);
  const into = directory(t);
  const left = (name: string, ageMs: number): string => {
    writeFileSync(join(into, name), 'half');
    const at = new Date(Date.now() - ageMs);
    utimesSync(join(into, name), at, at);
    return name;
  };
  const hour = 60 * 60_000;
  const kept = [
    left(`backup.snap.${process.pid}.part`, 0),
    left('backup.snap.00112233aabbccdd.part', 1_000),
    left('other.snap.00112233aabbccdd.part', hour),
    left('backup.snap.part', hour),
  ];
  left('backup.snap.ffffffffffffffff.part', hour);
  const save = ['snapshot', 'save', join(into, 'backup.snap'), '--endpoints', apis.address];
  const { exitCode, stderr } = await lockstep(save);
  assert.equal(exitCode, 0, stderr);
  assert.deepEqual(readdirSync(into), ['backup.snap', ...kept].sort());
});

test('snapshot save suggests --serializable without a quorum, whether the client or the member times out', async (t) => {
  const { apis, store } = await openApis(t);
  const file = join(directory(t), 'backup.snap');
  const save = ['snapshot', 'save', file, '--endpoints', apis.address, '--timeout', '200ms'];
  const advice = "lockstep: use --serializable to save the member's local data without a quorum\n";
  store.hold();
  const late = await lockstep(save);
  assertEnds(
    late,
    2,
    new RegExp(`^${advice}lockstep: .* did not start a snapshot within 200 ms\n`),
  );
  store.release();
  store.failure = new RequestError('no_leader');
  assertEnds(await lockstep(save), 1, new RegExp(`^${advice}lockstep: .*no leader`));
  assert.equal((await lockstep([...save, '--serializable'])).exitCode, 0);
});

test('snapshot save starts again if the transfer breaks off', async (t) => {
  const { apis, store } = await openApis(t);
  const [host, port] = apis.address.split(':');
  let cuts = 1;
  const proxy = createServer((socket) => {
    const member = createConnection(Number(port), host);
    for (const side of [socket, member]) side.on('error', () => {});
    socket.pipe(member);
    member.on('data', (bytes) => {
      if (!bytes.includes('lockstep-revision') || cuts-- <= 0) return socket.write(bytes);
      member.destroy();
      return socket.end(bytes.subarray(0, bytes.indexOf('\r\n\r\n') + 4));
    });
    member.on('end', () => socket.end());
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  t.after(() => proxy.close());
  const file = join(directory(t), 'backup.snap');
  const endpoint = `127.0.0.1:${proxy.address().port}`;
  const { exitCode, stderr } = await lockstep(['snapshot', 'save', file, '--endpoints', endpoint]);
  assert.match(stderr, /was interrupted after 0 bytes .*; retrying\n$/);
  assert.equal(exitCode, 0);
  assert.deepEqual(new Uint8Array(readFileSync(file)), await backupOf(store));
});

test('snapshot save says why the member canceled a backup', async (t) => {
  const { apis, store } = await openApis(t);
  const reason = 'the backup was canceled';
  // The member has to wait for a large part to be sent, so the response begins before it fails.
  await lockstep(['put', 'large', 'x'.repeat(512 * 1024), '--endpoints', apis.address]);
  store.snapshots.parts = [(await backupOf(store)).subarray(0, 256 * 1024)];
  store.snapshots.failure = new RequestError('too_many_requests', reason);
  const status = store.status.bind(store);
  store.status = () => ({ ...status(), name: 'a', errors: [reason] });
  const file = join(directory(t), 'backup.snap');
  const saved = await lockstep(['snapshot', 'save', file, '--endpoints', apis.address]);
  assert.match(saved.stderr, /^lockstep: member a: the backup was canceled\n.*interrupted/);
  assert.notEqual(saved.exitCode, 0);
});

test('snapshot save retries if a proxy routes its download to a member without a leader', async (t) => {
  const [healthy, partitioned] = [await openApis(t), await openApis(t)];
  partitioned.store.failure = new RequestError('no_leader');
  let connections = 0;
  const proxy = createServer((socket) => {
    const [host, port] = (++connections === 2 ? partitioned : healthy).apis.address.split(':');
    const member = createConnection(Number(port), host);
    for (const side of [socket, member]) side.on('error', () => {});
    socket.pipe(member).pipe(socket);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  t.after(() => proxy.close());
  const file = join(directory(t), 'backup.snap');
  const endpoint = `127.0.0.1:${proxy.address().port}`;
  const { exitCode, stderr } = await lockstep(['snapshot', 'save', file, '--endpoints', endpoint]);
  assert.deepEqual([exitCode, stderr], [0, '']);
});

test('snapshot save names the file that it cannot write', async (t) => {
  const { apis } = await openApis(t);
  const file = join(directory(t), 'missing', 'backup.snap');
  assertEnds(
    await lockstep(['snapshot', 'save', file, '--endpoints', apis.address]),
    1,
    new RegExp(`cannot write the snapshot ${file}: ENOENT`),
  );
});

test('snapshot save does not take "-" for the name of a file', async (t) => {
  const { apis } = await openApis(t);
  const outcome = await lockstep(['snapshot', 'save', '-', '--endpoints', apis.address]);
  assertEnds(outcome, 1, /is not a regular file/);
});

test('snapshot status says that it needs a regular file', async (t) => {
  for (const path of ['/dev/null', directory(t)])
    assertEnds(await lockstep(['snapshot', 'status', path]), 1, /is not a regular file/);
});
