import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { lockstep } from '../../test/support/command.ts';
import { FakeMember } from '../../test/support/members/fake-member.ts';

async function start(t: TestContext) {
  const member = await FakeMember.start();
  t.after(() => member.stop());
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  const run = async (...words: string[]) => {
    const outcome = await lockstep(['usage', ...words], { env });
    return { ...outcome, stdout: outcome.stdout.toString() };
  };
  return { member, run };
}

test('usage lists folders by size and history, largest first', async (t) => {
  const { member, run } = await start(t);
  member.putAll(['app/db/host', 'app/limit', 'hello'], 'value');
  member.put('queue/1', 'x'.repeat(5_000));
  member.delete({ key: 'queue/1' });
  assert.equal(
    (await run()).stdout,
    `KEYS   SIZE  HISTORY  FOLDER                NEWEST KEY
   0    0 B   5.3 kB  queue/
   2  366 B      0 B  app/                  app/db/host
   1  178 B      0 B  (keys at this level)  hello
   3  544 B   5.3 kB  (total)
`,
  );
  const { folders, directKeys } = JSON.parse((await run('app/', '--output', 'json')).stdout);
  assert.deepEqual(folders, [
    { folder: 'app/db/', keys: 1, bytes: 184, historyBytes: 0, newestKey: 'app/db/host' },
  ]);
  assert.equal(directKeys.newestKey, 'app/limit');
});

test('the folders that are not listed rank by their sum', async (t) => {
  const { member, run } = await start(t);
  for (let at = 0; at < 80; at++) member.put(`job-${at}/state`, '');
  assert.match((await run()).stdout.split('\n')[1] ?? '', /^ +30 .* \(30 other folders\) +job-/);
});

test('names cannot control the terminal or flood it', async (t) => {
  const { member, run } = await start(t);
  member.put('a\n\u001b[2J/b', '');
  member.put({ base64: btoa('\xff\x00/c') }, '');
  member.put('k'.repeat(5_000), '');
  for (const format of ['simple', 'table']) {
    const { stdout } = await run('--output', format);
    for (const name of ['a\\n\\x1b[2J/b', '\\xff\\x00/c', ` ${'k'.repeat(200)}...`])
      assert.ok(stdout.includes(name), stdout);
    assert.ok(!stdout.includes('\u001b'));
  }
});

test('an older member or etcd gets an explanation', async (t) => {
  const { member, run } = await start(t);
  for (const code of ['unknown_method', 'unsupported'] as const) {
    member.failNext('maintenance.usage', code);
    const { exitCode, stderr } = await run();
    assert.equal(exitCode, 1);
    assert.match(stderr, /requires Lockstep 3\.0 or later/);
  }
});
