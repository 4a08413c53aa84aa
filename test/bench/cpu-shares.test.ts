import assert from 'node:assert/strict';
import test from 'node:test';
import { sharesOf } from './cpu-shares.ts';

test('a sample belongs to its process, or to the part of the kernel that is on its stack', () => {
  const kernel = (...names: string[]) =>
    names.map((name) => `\tffffffff81000000 ${name}\n`).join('');
  const samples = [
    ['  7 \n', '  8 \n', '  9 \n', '  9 \n'],
    [`  7 \n${kernel('tcp_sendmsg')}`, `  8 \n${kernel('try_to_wake_up', 'tcp_sendmsg')}`],
    [`  8 \n${kernel('ext4_sync_file')}`, `  8 \n${kernel('handle_mm_fault')}`],
  ].flat();
  assert.deepEqual(sharesOf(samples.join('\n'), [7]), {
    client: 1 / 8,
    members: 3 / 8,
    sockets: 1 / 8,
    disk: 1 / 8,
    'waking up': 1 / 8,
    other: 1 / 8,
  });
});
