import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kernelsAmong } from '../../policy/records/package-lists.ts';
import { nevraOf, readTransaction } from './dnf-transaction.ts';

const read = (output: string, code = 0) =>
  readTransaction({
    code,
    kind: 'exited',
    how: `exit code ${code}`,
    output,
    errors: '',
    outputTail: output,
  });

const dnf4 = `Dependencies resolved.
================================================================================
 Package                  Arch    Version           Repo                    Size
================================================================================
Installing:
 kernel6.12               x86_64  1:6.12.10-1.amzn2023
                                                    amazonlinux             33 M
     replacing  gone.noarch 1.0-1.el9
Upgrading:
 a-very-long-package-name
                          noarch  1.1~rc1^2-1.el9   r                      5.6 k
 libstdc++                i686    11.5-2.el9        r                      5.4 k
Removing:
 kernel6.12               x86_64  1:6.12.1-1.amzn2023 @System               99 M
Skipping packages with conflicts:
(add '--best --allowerasing' to command line to force their upgrade):
 shop                     noarch  1:2.0-1.el9       r                      5.4 k

Transaction Summary
================================================================================
Install  1 Package
Upgrade  2 Packages
Remove   1 Package
Skip     1 Package
`;

const dnf5 = `Package          Arch   Version     Repository      Size
Upgrading:
 lib             noarch 0:1.1-1.el9 r            0.0   B
   replacing lib noarch 0:1.0-1.el9 <unknown>    0.0   B
Installing weak dependencies:
 extra           noarch 0:1-1.el9   r            0.0   B

Transaction Summary:
 Installing:         1 package
 Upgrading:          1 package
 Replacing:          1 package
`;

test('the tables of dnf 4 and dnf 5 are read, even with wrapped rows', () => {
  assert.deepEqual(read(dnf4), {
    packages: [
      'kernel6.12=1:6.12.10-1.amzn2023',
      'a-very-long-package-name=1.1~rc1^2-1.el9',
      'libstdc++:i686=11.5-2.el9',
    ],
    kept: ['shop'],
  });
  assert.deepEqual(read(dnf5), { packages: ['lib=1.1-1.el9', 'extra=1-1.el9'], kept: [] });
  assert.deepEqual(read('Dependencies resolved.\nNothing to do.\n'), { packages: [], kept: [] });
});

test('an error or unfamiliar output is never read as no updates', () => {
  assert.throws(() => read('Nothing to do.\n', 1), /exit code 1/);
  for (const output of ['', dnf5.replace('Upgrading:\n', 'Updating:\n'), dnf4.slice(0, 400)])
    assert.throws(() => read(output), /cannot read the output/);
});

test('packages are passed to dnf with their epoch, and never as patterns', () => {
  assert.deepEqual(['libstdc++:i686=11.5-2.el9', 'kernel6.12=1:6.12-1'].map(nevraOf), [
    'libstdc++-0:11.5-2.el9.i686',
    'kernel6.12-1:6.12-1',
  ]);
  for (const one of ['*=1-1', 'a=1-1 b', 'a=1-1,b', '--x=1-1'])
    assert.throws(() => nevraOf(one), /not an RPM/);
});

test('RPM kernels are told from their tools and headers', () => {
  const kernels =
    'kernel kernel-core kernel-modules-extra kernel6.12 kernel-uek-core kernel-rt kernel.x86_64'.split(
      ' ',
    );
  const others =
    'kernel-tools-libs kernel6.12-headers kernel-rt-devel kernelshark kernel-srpm-macros'.split(
      ' ',
    );
  const versioned = (names: string[]) => names.map((name) => `${name}=1:6.12-1.el9`);
  assert.deepEqual(kernelsAmong(versioned([...kernels, ...others])), versioned(kernels));
});
