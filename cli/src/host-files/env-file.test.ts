import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assignment, joinWords, splitWords, variablesIn } from './env-file.ts';

test('options with spaces, quotes and backslashes are read back unchanged', () => {
  const words = ['--drain', `echo "it's" $HOME \\ \`id\``, '', 'http://a/?b=1&c'];
  const { OPTIONS = '' } = variablesIn(assignment('OPTIONS', joinWords(words)));
  assert.deepEqual(splitWords(OPTIONS), words);
});

test('a value continues after a backslash and within quotes, as in systemd', () => {
  const text = '# not=this \\\nA=--group web \\\n  --zone 1\nB="one \\\ntwo\nthree"\nC=last';
  assert.deepEqual(variablesIn(text), {
    A: '--group web   --zone 1',
    B: 'one two\nthree',
    C: 'last',
  });
});
