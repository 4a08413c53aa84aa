import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findBlockedKernel } from './blocked-kernel.ts';

const [debian, meta] = ['6.1.0-32-amd64', 'linux-image-amd64=6.1.129-1'];
const [rhel, rpm] = ['5.14.0-427.el9.x86_64', 'kernel-core=5.14.0-427.el9'];

for (const [what, blocked, target, installed, isBlocked, record] of [
  ['an installed metapackage', meta, debian, [meta], true],
  ['a metapackage that a newer one has replaced', meta, '6.1.0-33-amd64', [], false],
  [
    'a metapackage, without a package database',
    meta,
    debian,
    undefined,
    true,
    { newKernels: [meta] },
  ],
  [
    'a metapackage, after a rollback',
    meta,
    'old',
    [meta],
    false,
    { earlier: [{ version: 'old' }] },
  ],
  ['a metapackage, for the running kernel', meta, 'running', [meta], false],
  ['a versioned package', `linux-image-${debian}=6.1.129-1`, debian, [], true],
  ['an unsigned package', `linux-image-${debian}-unsigned=6.1.129-1`, debian, [], true],
  [
    "Ubuntu's unsigned package",
    'linux-image-unsigned-6.8.0-5-generic=1',
    '6.8.0-5-generic',
    [],
    true,
  ],
  ['a package for another kernel', 'linux-image-6.1.0-31-amd64=1', debian, [], false],
  ['an rpm', rpm, rhel, [], true],
  ['an rpm with an epoch', 'kernel6.12=1:6.12.9-1.amzn2023', '6.12.9-1.amzn2023.x86_64', [], true],
  ['an rpm beside a newer kernel', rpm, '5.14.0-427.13.1.el9.x86_64', [rpm], false],
  ['a library', 'openssl=5.14.0-427.el9', rhel, [], false],
]) {
  test(`a block on ${what} ${isBlocked ? 'keeps' : 'does not keep'} the host from booting`, async () => {
    const installer = { installedAmong: async () => installed };
    const host = { installer, nextVersion: async () => ({ target }) };
    const context = { settings: { host }, record: { latest: record }, version: 'running' };
    assert.deepEqual(
      await findBlockedKernel([blocked], context),
      isBlocked ? { version: target, packages: [blocked] } : undefined,
    );
  });
}
