import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { startMember } from '@lockstep/server';
import { inDays, openIdentity, TestAuthority } from '../../../test/support/certificates.ts';

function after(t: TestContext, days: number): void {
  t.mock.timers.enable({ apis: ['Date'], now: inDays(days) });
}

test('a running member warns once a day of a certificate that expires soon', async (t) => {
  const authority = new TestAuthority(t);
  const kept = authority.issue('server', { validTo: inDays(60) });
  const { identity, warned } = await openIdentity(kept);
  await identity.check();
  assert.deepEqual(warned, []);
  after(t, 50);
  await identity.check();
  await identity.check();
  assert.equal(warned.length, 1);
  assert.match(
    warned[0] ?? '',
    /server\.pem expires on .*; replace the file \(no restart needed\)/,
  );
  t.mock.timers.reset();
  after(t, 61);
  await identity.check();
  assert.match(warned[1] ?? '', /server\.pem expired on/);
});

test('a certificate with a short validity is reported in its last quarter', async (t) => {
  const authority = new TestAuthority(t);
  const { identity, warned } = await openIdentity(
    authority.issue('server', { validTo: inDays(1) }),
  );
  after(t, 0.5);
  await identity.check();
  assert.deepEqual(warned, []);
  t.mock.timers.reset();
  after(t, 0.9);
  await identity.check();
  assert.equal(warned.length, 1);
});

test('a CA certificate that expires soon is reported', async (t) => {
  const authority = new TestAuthority(t);
  const kept = authority.issue('server', { validTo: inDays(300) });
  const { identity, warned } = await openIdentity(kept, { caFile: authority.caFile });
  after(t, 80);
  await identity.check();
  assert.equal(warned.length, 1);
  assert.match(warned[0] ?? '', /^the CA certificate in .*ca\.pem expires on/);
});

test('a member reloads its certificates on request', async (t) => {
  const authority = new TestAuthority(t);
  const dataDir = mkdtempSync(join(tmpdir(), 'lockstep-expiry-'));
  t.after(() => rmSync(dataDir, { recursive: true, force: true }));
  const { certFile, keyFile } = authority.issue('server');
  const events: unknown[] = [];
  const keep = (fields: object): void => void events.push('event' in fields && fields.event);
  await using member = await startMember({
    dataDir,
    listen: '127.0.0.1:0',
    certFile,
    keyFile,
    walSegmentBytes: 1024 * 1024,
    log: { info: keep, warn: keep, error: keep },
  });
  authority.issue('server');
  await member.reloadCertificates();
  assert.ok(events.includes('certificate_reloaded'));
});
