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

  test('without a terminal, deletes a range or the whole store only with --yes', async () => {
    for (const [words, left] of [
      [['app/a', 'web/y'], ['web/y']],
      [['', '--prefix'], []],
      [['', '--from-key'], []],
    ]) {
      for (const options of [{}, { inputIsTerminal: true }, { columns: 80 }]) {
        const rejected = await del(words, { ...options, input: 'y\n' });
        assert.deepEqual([rejected.exitCode, rejected.left], [1, keys]);
        assert.match(rejected.stderr, /nothing was deleted: .* add --yes/);
      }
      assert.deepEqual(await del([...words, '--yes'], {}), { exitCode: 0, stderr: '', left });
    }
  });

  test('in a transaction, a script needs --yes for the same deletes', async () => {
    const txn = async (line: string, words: string[] = [], options = {}) => {
      await member.client.put('app/a', '1');
      const input = `\n${line}\n\n\n`;
      const outcome = await lockstep(['txn', ...words], { env: member.env, input, ...options });
      return { ...outcome, isKept: (await member.client.get('app/a')) !== undefined };
    };
    for (const line of ['del "" --prefix', 'del "" --from-key', 'del app/ db/']) {
      const rejected = await txn(line);
      assert.deepEqual([rejected.exitCode, rejected.isKept], [1, true]);
      assert.match(rejected.stderr, /line 2: this would delete all keys .* add --yes to the txn/);
      assert.equal((await txn(line, ['--yes'])).isKept, false);
      assert.equal((await txn(line, [], terminal)).isKept, false);
    }
    for (const line of ['del app/a', 'del app/ --prefix'])
      assert.equal((await txn(line)).isKept, false);
  });

  test('does not ask after --yes, or about a key or a named prefix', async () => {
    for (const [words, options] of [
      [['app/a'], {}],
      [['app/a', ''], {}],
      [['app/', '--prefix'], {}],
      [['app/a', 'db/', '--yes'], terminal],
      [['app/a'], terminal],
      [['app/', '--prefix'], terminal],
    ])
      assert.deepEqual(await del(words, options), { exitCode: 0, stderr: '', left: keys.slice(1) });
  });
});
