import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { shellQuoted } from './shell-quoted.ts';

test('a shell reads a quoted text as that one word', () => {
  const words = ['', 'a b', "it's", '$HOME', '`id`', '*', '~', 'a;b', 'a\nb', '\\', '"', '#', 'é'];
  const script = `printf '%s\\0' ${words.map(shellQuoted).join(' ')}`;
  const printed = execFileSync('sh', ['-c', script], { encoding: 'utf8' });
  assert.deepEqual(printed.split('\0').slice(0, -1), words);
});

test('keys, paths and addresses get no quotes', () => {
  for (const word of ['config/color', './a-b.txt', 'a=127.0.0.1:2380,b=127.0.0.1:2382'])
    assert.equal(shellQuoted(word), word);
  assert.equal(shellQuoted('=ls'), "'=ls'");
});
