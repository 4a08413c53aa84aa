import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { lockstep } from '../../test/support/command.ts';

function newDirectory(t: TestContext): string {
  const made = mkdtempSync(join(tmpdir(), 'lockstep-certs-'));
  t.after(() => rmSync(made, { recursive: true, force: true }));
  return join(made, "it's here");
}

test('certs dev creates a CA and certificates for a server, a peer and a client', async (t) => {
  const dir = newDirectory(t);
  const hosts = 'localhost,127.0.0.1,::1,fe80::1:2,*.fleet.example';
  const { exitCode, stdout, stderr } = await lockstep([
    'certs',
    'dev',
    '--dir',
    dir,
    '--hosts',
    hosts,
  ]);
  assert.equal(exitCode, 0, stderr);
  const read = (name: string): X509Certificate =>
    new X509Certificate(readFileSync(join(dir, `${name}.pem`)));
  const ca = read('ca');
  assert.ok(ca.ca);
  const [server, client] = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'];
  for (const [name, usages] of [
    ['server', [server]],
    ['peer', [server, client]],
    ['client', [client]],
  ] as const) {
    const made = read(name);
    assert.ok(made.checkIssued(ca) && made.verify(ca.publicKey), name);
    assert.ok(!made.ca, name);
    assert.deepEqual(made.keyUsage, usages);
    const key = createPrivateKey(readFileSync(join(dir, `${name}-key.pem`)));
    assert.ok(made.checkPrivateKey(key), name);
    assert.equal(key.asymmetricKeyDetails?.namedCurve, 'prime256v1');
    assert.ok(Date.parse(made.validFrom) < Date.now() && Date.parse(made.validTo) > Date.now());
  }
  for (const name of ['server', 'peer']) {
    const made = read(name);
    for (const address of ['127.0.0.1', '::1', 'fe80::1:2']) assert.ok(made.checkIP(address));
    for (const host of ['localhost', 'a.fleet.example']) assert.ok(made.checkHost(host));
    assert.equal(made.checkHost('other.example'), undefined);
  }
  assert.equal(read('client').subject, 'CN=client');
  // The path contains a single quote.
  assert.ok(stdout.toString().includes(`'${dir.replaceAll("'", "'\\''")}/server.pem'`));
});

test('certs dev creates private keys readable by their owner only, and unique serial numbers', async (t) => {
  const dir = newDirectory(t);
  await lockstep(['certs', 'dev', '--dir', dir]);
  const files = readdirSync(dir);
  assert.equal(files.length, 8);
  for (const file of files) {
    const mode = statSync(join(dir, file)).mode & 0o777;
    assert.equal(mode & 0o077, file.endsWith('-key.pem') ? 0 : mode & 0o077, file);
  }
  const numbers = files
    .filter((file) => !file.endsWith('-key.pem'))
    .map((file) => new X509Certificate(readFileSync(join(dir, file))).serialNumber);
  assert.equal(new Set(numbers).size, 4);
});

test('certs dev changes nothing if one of the files already exists', async (t) => {
  const dir = newDirectory(t);
  await lockstep(['certs', 'dev', '--dir', dir]);
  for (const file of readdirSync(dir)) if (file !== 'peer-key.pem') rmSync(join(dir, file));
  writeFileSync(join(dir, 'peer-key.pem'), 'precious');
  const { exitCode, stderr } = await lockstep(['certs', 'dev', '--dir', dir]);
  assert.equal(exitCode, 1);
  assert.match(stderr, /already contains peer-key\.pem: choose another --dir/);
  assert.deepEqual(readdirSync(dir), ['peer-key.pem']);
  assert.equal(readFileSync(join(dir, 'peer-key.pem'), 'utf8'), 'precious');
});

for (const [flags, expected] of [
  [['--hosts', 'a.example:2379'], /--hosts contains "a\.example:2379".*omit ports and schemes/],
  [['--hosts', ' ,'], /--hosts is empty/],
  [['--client', ''], /--client must be 1 to 64 characters long/],
] as const) {
  test(`certs dev refuses the invalid option ${flags.join(' ')}`, async (t) => {
    const { exitCode, stderr } = await lockstep([
      'certs',
      'dev',
      '--dir',
      newDirectory(t),
      ...flags,
    ]);
    assert.equal(exitCode, 1);
    assert.match(stderr, expected);
  });
}
