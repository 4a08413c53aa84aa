import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import type { Io } from '../io.ts';
import { table } from './table.ts';

function io(columns?: number, env: Record<string, string> = {}): Io {
  const stdout = Object.assign(
    new PassThrough(),
    columns === undefined ? {} : { isTTY: true, columns },
  );
  const [stdin, stderr] = [new PassThrough(), new PassThrough()];
  return {
    stdin,
    stdout,
    stderr,
    env: { NO_COLOR: '1', ...env },
    onStop: () => () => {},
    dropUnwritable() {},
  };
}

const head = ['key', 'value'];
const rows = [
  ['a', 'x'.repeat(100)],
  ['config/color', 'blue'],
];

function widest(text: string): number {
  return Math.max(...text.split('\n').map((line) => line.length));
}

test('a table is not truncated if the output is not a terminal', async () => {
  const text = await table(io(), head, rows);
  assert.ok(text.includes('x'.repeat(100)));
  assert.ok(!text.includes('…'));
});

test('a table on a terminal truncates only its widest column, with "…" at the end', async () => {
  const text = await table(io(60), head, rows);
  assert.equal(widest(text), 60);
  assert.match(text, /│ a {12}│ x{40}… │/);
  assert.match(text, /│ config\/color │ blue /);
  const roomy = await table(io(200), head, rows);
  assert.ok(roomy.includes('x'.repeat(100)) && !roomy.includes('…'));
});

test('a table with too many columns for the terminal becomes one table per row', async () => {
  const wide = Array.from({ length: 9 }, (_, at) => `heading ${at}`);
  const cells = wide.map((_, at) => `${at}${'y'.repeat(at === 8 ? 90 : 20)}`);
  const text = await table(io(80), wide, [cells, cells]);
  assert.equal(widest(text), 80);
  assert.match(text, /│ heading 0 │ 0y{20} {2,}│/);
  assert.match(text, /│ heading 8 │ 8y+… │/);
  assert.equal(text.match(/heading 3/g)?.length, 2);
});

test('headings are bold on a terminal, except with NO_COLOR or TERM=dumb', async () => {
  const bold = '\u001b[1m';
  assert.ok((await table(io(80, { NO_COLOR: '' }), head, rows)).includes(bold));
  assert.ok(!(await table(io(80), head, rows)).includes(bold));
  assert.ok(!(await table(io(80, { NO_COLOR: '', TERM: 'dumb' }), head, rows)).includes(bold));
  assert.ok(!(await table(io(undefined, { NO_COLOR: '' }), head, rows)).includes(bold));
});
