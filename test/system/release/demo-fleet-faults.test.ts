import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runDemo, survivors } from './demo-fleet.ts';

test('the fleet demo without limits reports failed requests and too many rebooting hosts, and fails', async () => {
  const { code, stdout, left } = await runDemo(['--without-limits']);
  assert.equal(code, 1, stdout);
  const last = stdout.trimEnd().split('\n').at(-1) ?? '';
  assert.match(last, /^demo:fleet FAILED in \d+ s: [\d,]+ requests served, [1-9][\d,]* failed; /);
  assert.match(last, /[1-9]\d* requests to web failed \(no host in web is ready\)/);
  assert.match(last, /[23] hosts in web were down at the same time, but the limit is 1/);
  assert.deepEqual(survivors(stdout), []);
  assert.deepEqual(left, []);
});

test('the fleet demo leaves no process or file when it is interrupted', async () => {
  const { code, stdout, stderr, left } = await runDemo([], /rebooting/);
  assert.equal(code, 130, `${stdout}\n${stderr}`);
  assert.equal(stderr, 'demo:fleet FAILED: stopped by SIGINT\n');
  assert.deepEqual(left, []);
});

test('the fleet demo refuses an unknown option and lists the valid options', async () => {
  const { code, stderr } = await runDemo(['--without-limit']);
  assert.equal(code, 2);
  assert.match(stderr, /--without-limit'.*--without-limits /s);
});
