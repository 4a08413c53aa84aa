import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatServerList, parseServerList, withMarks } from './server-list.ts';

const marked = (text, marks) =>
  formatServerList(withMarks(parseServerList(text, 'web'), (host) => marks[host]));

test('marking a server and restoring it preserves every byte', () => {
  const text =
    '# web\r\n\n\tserver a:80  weight=2 ; # down; rack 1\r\nserver [::1] backup;\nserver c down;';
  const drained = marked(text, { a: 'drained', '[::1]': 'drained', c: 'drained' });
  assert.equal(drained.match(/ down; # lockstep: drained/g)?.length, 2);
  assert.equal(marked(drained, {}), text);
});

test('a parameter that an operator adds to a marked line survives', () => {
  assert.equal(marked('server a down weight=2; # lockstep: drained', {}), 'server a weight=2;');
  assert.equal(marked('server a down down; # lockstep: drained', {}), 'server a down;');
});

test('failing open restores neither a drained server nor a disabled one', () => {
  assert.equal(
    marked('server a;\nserver b;\nserver c down;', { a: 'drained', b: 'failing' }),
    'server a down; # lockstep: drained\nserver b;\nserver c down;',
  );
});

test('an invalid list is rejected with its line', () => {
  for (const line of [
    'server b',
    'server b; server c;',
    'keepalive 8;',
    'server unix:/run/a;',
    'server b:70000;',
    'server  ;',
  ])
    assert.throws(() => marked(`server a;\n${line}\n`, {}), /^Error: web:2: /, line);
  for (const text of ['# empty\n', 'server a;\n'.repeat(1_001)])
    assert.throws(() => marked(text, {}), /must list 1 to 1000 servers/);
});
