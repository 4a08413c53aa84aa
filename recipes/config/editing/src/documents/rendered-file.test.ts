import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DocumentFormat } from './formats.ts';
import { namedValue } from './named-value.ts';
import { renderedFile } from './rendered-file.ts';

function render(
  format: DocumentFormat,
  values: Readonly<Record<string, string | Buffer>>,
  upcase = false,
): string {
  const all = Object.entries(values).map(([name, value]) => {
    const bytes = { keyBytes: Buffer.from(`p/${name}`), valueBytes: Buffer.from(value) };
    return namedValue({ ...bytes, createRevision: 2 }, 'p/');
  });
  const { files, problems } = renderedFile('f', all, { format, upcase, nested: false });
  return [Buffer.from(files.get('f') ?? '').toString(), ...problems].join('');
}

test('renderedFile writes names in order, and all values as strings', () => {
  const values = { 'db/host': 'h', color: '1.10', z: 'no' };
  assert.equal(
    render('json', values),
    '{\n  "color": "1.10",\n  "db/host": "h",\n  "z": "no"\n}\n',
  );
  assert.equal(render('yaml', values), '"color": "1.10"\n"db/host": "h"\n"z": "no"\n');
  assert.equal(render('env', values, true), 'COLOR=1.10\nDB_HOST=h\nZ=no\n');
  assert.deepEqual(
    [render('json', {}), render('yaml', {}), render('env', {})],
    ['{}\n', '{}\n', ''],
  );
});

test('renderedFile leaves out and reports a value or name that does not fit the format', () => {
  for (const [format, values, why] of [
    ['json', { a: Buffer.from([0xff]) }, /p\/a to the file: the value is not valid UTF-8/],
    ['env', { 'a-b': '1' }, /"a-b" is not a valid environment variable name; --upcase writes/],
    ['env', { a: 'it\'s "x"' }, /use --format json/],
    ['env', { a: 'x\r\n' }, /use --format json/],
    ['env', { a: 'c:\\' }, /use --format json/],
    ['env', { NODE_OPTIONS: '--import=x' }, /NODE_OPTIONS affects how/],
    ['env', { a: '\0' }, /NUL byte/],
  ] as const) {
    const rendered = render(format, { ...values, fine: 'x' });
    assert.match(rendered, why);
    assert.ok(rendered.startsWith(format === 'env' ? 'fine=x\n' : '{\n  "fine": "x"\n}\n'));
  }
  assert.match(render('env', { '1a': '' }, true), /"1A" is not a valid environment variable name$/);
  assert.match(render('env', { 'a-b': '', 'a/b': '' }, true), /p\/a-b also maps to A_B/);
});
