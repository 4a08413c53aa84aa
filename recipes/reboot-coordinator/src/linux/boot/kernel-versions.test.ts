import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { compareKernels, flavorOf } from './kernel-versions.ts';

const words = (text: string): string[] => text.trim().split(/\s+/);

/** Names of Debian, Ubuntu and their derivatives, by flavor, from old to new. */
const debNames = {
  amd64: words(`4.19.0-9-amd64 4.19.0-27-amd64 5.10.0-9-amd64 5.10.0-33-amd64 6.1.0-0.deb11.21-amd64
    6.1.0-9-amd64 6.1.0-10-amd64 6.1.0-40-amd64 6.9.7+bpo-amd64 6.12.9+bpo-amd64 6.12.38+deb13-amd64
    6.12.43+deb12-amd64 6.12.43+deb13-amd64 6.16.3+deb14+1-amd64`),
  'cloud-amd64': words(`6.1.0-57-cloud-amd64 6.1.0-59-cloud-amd64 6.12.48+deb13-cloud-amd64
    6.12.74+deb13-cloud-amd64 6.12.74+deb13+1-cloud-amd64`),
  'rt-amd64': words('6.1.0-18-rt-amd64'),
  generic:
    words(`5.4.0-99-generic 5.4.0-100-generic 5.15.0-25-generic 5.15.0-119-generic 6.8.0-45-generic
    6.8.0-100-generic 6.11.0-8-generic 6.11.0-061100-generic`),
  'generic-64k': words('6.8.0-45-generic-64k'),
  aws: words('5.15.0-1070-aws 6.8.0-1015-aws'),
  pve: words('6.8.4-2-pve 6.8.12-4-pve 6.8.12-11-pve'),
  'rpi-v8': words('6.1.0-rpi7-rpi-v8 6.6.51+rpt-rpi-v8 6.12.25+rpt-rpi-v8'),
  'rpi-2712': words('6.1.0-rpi7-rpi-2712 6.6.51+rpt-rpi-2712'),
};

/** Names of RHEL and its relatives. */
const rpmNames = {
  '.x86_64': words(`4.18.0-80.el8.x86_64 4.18.0-553.el8_10.x86_64 4.18.0-553.5.1.el8_10.x86_64
    4.18.0-553.16.1.el8_10.x86_64 5.14.0-70.13.1.el9_0.x86_64 5.14.0-427.el9.x86_64
    5.14.0-427.13.1.el9_4.x86_64 5.14.0-427.13.1.el9_4.0.1.x86_64 5.14.0-503.11.1.el9_5.x86_64
    6.12.0-0.rc7.59.fc42.x86_64 6.12.0-55.9.1.el10_0.x86_64 6.12.4-200.fc41.x86_64`),
  '.x86_64+debug': words('5.14.0-427.13.1.el9_4.x86_64+debug 5.14.0-503.11.1.el9_5.x86_64+debug'),
  '.aarch64+64k': words('5.14.0-427.13.1.el9_4.aarch64+64k'),
  '.rt.x86_64': words('4.18.0-513.5.1.rt7.307.el8_9.x86_64 4.18.0-553.rt7.342.el8_10.x86_64'),
  'uek.x86_64': words('5.15.0-3.60.5.1.el9uek.x86_64 5.15.0-200.131.27.el9uek.x86_64'),
};

test('kernels of one flavor are sorted from old to new, and other flavors are told apart', () => {
  for (const [flavor, names] of Object.entries({ ...debNames, ...rpmNames })) {
    assert.deepEqual([...new Set(names.map(flavorOf))], [flavor]);
    assert.deepEqual(names.toReversed().sort(compareKernels), names);
  }
});

function pairsOf(flavors: Record<string, string[]>): string[][] {
  const names = Object.values(flavors).flat();
  return names.flatMap((a, at) => names.slice(at).map((b) => [a, b]));
}

/** Asserts that a program, which prints -1, 0 or 1 for each pair, agrees with `compareKernels`. */
function assertSameOrder(pairs: readonly string[][], output: string): void {
  const theirs = words(output).map((order, at) => `${pairs[at]} ${order}`);
  const ours = pairs.map(([a = '', b = '']) => `${a},${b} ${Math.sign(compareKernels(a, b)) || 0}`);
  assert.deepEqual(ours, theirs);
}

const lacks = (program: string) =>
  spawnSync(program, ['--version']).status !== 0 && `needs ${program}`;

test('the order is that of dpkg', { skip: lacks('dpkg') }, () => {
  const odd = words('6.13~rc6-1-amd64 6.13-rc6-amd64 6.13-amd64 6.13.0-1+b1-amd64 6.13.0-1a-amd64');
  const pairs = Object.values({ ...debNames, odd }).flatMap((names) => pairsOf({ names }));
  const script = `while read a b; do
    if dpkg --compare-versions $a lt $b; then echo -1; elif dpkg --compare-versions $a eq $b; then echo 0; else echo 1; fi
  done`;
  // The flavor belongs to the name of a package, not to its version.
  const version = (name: string) => name.replace(`-${flavorOf(name)}`, '');
  const input = pairs.map((pair) => `${pair.map(version).join(' ')}\n`).join('');
  assertSameOrder(pairs, spawnSync('sh', ['-c', script], { input, encoding: 'utf8' }).stdout);
});

test('the order is that of rpm', { skip: lacks('rpm') }, () => {
  const odd = words(
    '6.13~rc1-1.el9.x86_64 6.13-1.el9.x86_64 6.13^git1-1.el9.x86_64 6.13.a-1.el9.x86_64',
  );
  const pairs = pairsOf({ ...rpmNames, odd });
  const version = (name: string) => `"${name.replace(/\.(x86_64|aarch64).*/, '')}"`;
  const calls = pairs.map((pair) => `%{lua: print(rpm.vercmp(${pair.map(version)}))}`);
  const { stdout } = spawnSync('rpm', ['--eval', calls.join(' ')], { encoding: 'utf8' });
  assertSameOrder(pairs, stdout);
});
