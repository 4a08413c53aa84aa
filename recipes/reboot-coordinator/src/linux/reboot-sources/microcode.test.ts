import assert from 'node:assert/strict';
import { utimesSync } from 'node:fs';
import { test } from 'node:test';
import { FakeRoot } from '../../../test/support/fake-root.ts';
import { microcodeSource } from './microcode.ts';

for (const [what, vendor, flags, minutesAgo, needed] of [
  ['new microcode', 'AuthenticAMD', 'fpu', 5, 'yes'],
  ['microcode from before the boot', 'AuthenticAMD', 'fpu', 61, 'no'],
  ["another vendor's microcode", 'GenuineIntel', 'fpu', 5, 'no'],
  ["a virtual machine's microcode", 'AuthenticAMD', 'fpu hypervisor', 5, 'no'],
]) {
  test(`${what} needs ${needed === 'yes' ? 'a' : 'no'} reboot`, async (t) => {
    const root = new FakeRoot(t);
    root.write('proc/uptime', '3600.00 0.00\n');
    root.write('proc/cpuinfo', `vendor_id\t: ${vendor}\nflags\t\t: ${flags}\n`);
    root.write('lib/firmware/amd-ucode/microcode_amd.bin');
    const at = new Date(Date.now() - minutesAgo * 60_000);
    utimesSync(`${root.path}/lib/firmware/amd-ucode`, at, at);
    assert.equal((await microcodeSource.ask({ root: root.path })).needed, needed);
  });
}
