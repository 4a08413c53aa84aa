/** Tests that this version finishes the dnf installation that a release left unfinished. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { DiskFullRetry } from '../../recipes/reboot-coordinator/src/linux/packages/disk-full-retry.ts';
import { Dnf } from '../../recipes/reboot-coordinator/src/linux/packages/dnf.ts';
import { nevraOf } from '../../recipes/reboot-coordinator/src/linux/packages/dnf-transaction.ts';
import { OwnChange } from '../../recipes/reboot-coordinator/src/linux/packages/own-change.ts';
import { packagesMax } from '../../recipes/reboot-coordinator/src/policy/records/package-lists.ts';
import { FakeRoot } from '../../recipes/reboot-coordinator/test/support/fake-root.ts';
import { storedDirectory } from './data/stored-member.ts';
import { dnfPackages, ownChangeAt } from './data/stored-values.ts';
import { releasesSince } from './releases.ts';

for (const release of releasesSince('1.7.0')) {
  const storedFolder = (t) => join(storedDirectory(t, release, 'dnf'), 'dnf');

  describe(`dnf's files of ${release}`, () => {
    test('the packages that filled the disk are retried', async (t) => {
      assert.deepEqual(await new DiskFullRetry(storedFolder(t)).packages(), dnfPackages);
    });

    test('an unfinished installation first reinstalls what it had begun', async (t) => {
      const root = new FakeRoot(t);
      root.program('dnf', 'true');
      root.program('rpm', 'case "$*" in *openssl*) ;; *) exit 1 ;; esac');
      const dnf = new Dnf(root.env, storedFolder(t), () => {});
      const { words, env } = await dnf.installation(dnfPackages, []);
      execFileSync(words[0], words.slice(1), { env: { ...root.env, ...env } });
      const [first, second] = root.callsOf('dnf');
      assert.ok(first.endsWith(` reinstall ${nevraOf(dnfPackages[0])}`), first);
      assert.match(second, / upgrade$/);
    });

    test('the stored list completes an update that is too large for its record', async (t) => {
      const recorded = Array.from({ length: packagesMax }, (_, n) => `package${n}=1-1`);
      const { env } = await new Dnf({}, storedFolder(t), () => {}).installation(recorded, []);
      const added = env.LOCKSTEP_PACKAGES.split(' ').slice(packagesMax);
      assert.deepEqual(added, dnfPackages.map(nevraOf));
    });
  });
}

for (const release of releasesSince('2.0.0')) {
  test(`an installer recognizes the last change to the packages that ${release} made`, async (t) => {
    const ownChange = new OwnChange(join(storedDirectory(t, release, 'dnf'), 'dnf'));
    assert.equal(await ownChange.is(ownChangeAt), true);
    assert.equal(await ownChange.is(ownChangeAt + 1), false);
  });
}
