import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { lockstep } from '../../test/support/command.ts';
import { MemberWithCli } from '../../test/support/members/member-with-cli.ts';

describe('del', () => {
  const member = new MemberWithCli();
  const terminal = { inputIsTerminal: true, columns: 80 };
  const keys = ['app/a', 'db/host', 'web/y'];

  async function del(words: string[], options: object) {
    await member.client.delete({ prefix: '' });
    for (const key of keys) await member.client.put(key, '1');
    const { exitCode, stderr } = await lockstep(['del', ...words], { env: member.env, ...options });
    const left = (await member.client.range({ prefix: '' })).kvs.map(({ key }) => key);
    return { exitCode, stderr, left };
  }

  test('on a terminal, shows a range or the whole store, and asks', async () => {
    for (const [words, count, left] of [
      [['app/a', 'web/y'], 2, ['web/y']],
      [['', '--prefix'], 3, []],
      [['', '--from-key'], 3, []],
    ]) {
      const refused = await del(words, { ...terminal, input: '\n' });
      assert.deepEqual([refused.exitCode === 0, refused.left], [false, keys]);
      assert.match(refused.stderr, new RegExp(`db/host\n.*Delete these ${count} keys`, 's'));
      const agreed = await del(words, { ...terminal, input: 'y\n' });
      assert.deepEqual([agreed.exitCode, agreed.left], [0, left]);
    }
  });

  test('says so if the deleted values are too large to be shown', async () => {
    for (const name of 'abcde') await member.client.put(`large/${name}`, 'x'.repeat(1 << 20));
    const { stderr } = await lockstep(['del', 'large/', '--prefix', '--prev-kv'], {
      env: member.env,
    });
    assert.match(stderr, /was applied, but the returned keys and values are too large/);
  });

  test('does not ask a script, after --yes, or about a key or a named prefix', async () => {
    for (const [words, options] of [
      [['app/a', 'db/'], {}],
      [['app/a', 'db/'], { inputIsTerminal: true }],
      [['app/a', 'db/'], { columns: 80 }],
      [['app/a', 'db/', '--yes'], terminal],
      [['app/a'], terminal],
      [['app/', '--prefix'], terminal],
    ])
      assert.deepEqual(await del(words, options), { exitCode: 0, stderr: '', left: keys.slice(1) });
  });
});
