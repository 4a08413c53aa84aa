import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runDemo, survivors } from './demo-fleet.ts';

test('the fleet demo completes a good update without a failed request and blocks a bad update', async () => {
  const { code, stdout, stderr, left } = await runDemo([]);
  const text = `${stdout}\n${stderr}`;
  assert.equal(code, 0, text);
  assert.equal(stderr, '');
  const last = stdout.trimEnd().split('\n').at(-1) ?? '';
  assert.match(last, /^demo:fleet passed in \d+ s: [\d,]+ requests served, 0 failed, /);
  assert.match(last, /9 of 9 hosts rebooted into the good update, /);
  assert.match(last, /the bad update was blocked with 8 of 9 hosts still on the old version$/);
  assert.match(stdout, /Killed the leader, [abc] \(pid \d+\), with SIGKILL\./);
  assert.match(stdout, /failed: the app returned 500: .*version 6\.1\.0-33 does not work on /);
  assert.deepEqual(survivors(stdout), []);
  assert.deepEqual(left, []);
});
