import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import { errorTable } from './errors.ts';
import { limits } from './limits.ts';
import { methodNames, paramNames } from './params.ts';

const text = readFileSync(new URL('../../docs/reference/protocol.md', import.meta.url), 'utf8');
const rows = text.split('\n').filter((line) => line.startsWith('| `'));

function cells(line: string): string[] {
  return line
    .split('|')
    .slice(1, -1)
    .map((cell) => cell.trim());
}

test('[W-40] error numbers are unique', () => {
  const numbers = Object.values(errorTable).map((kind) => kind.number);
  assert.equal(new Set(numbers).size, numbers.length);
});

test('docs/reference/protocol.md lists all limits', () => {
  const documented = rows.map(cells).filter((row) => row.length === 2);
  const expected = Object.entries(limits).map(([name, bound]) => [`\`${name}\``, String(bound)]);
  assert.deepEqual(documented.toSorted(), expected.toSorted());
});

test('docs/reference/protocol.md lists all methods with their params', () => {
  const documented = rows.map(cells).filter((row) => row.length === 3);
  assert.deepEqual(
    documented.map(([name]) => name?.replaceAll('`', '')).toSorted(),
    methodNames.toSorted(),
  );
  for (const [name, params = ''] of documented) {
    const method = methodNames.find((known) => name === `\`${known}\``);
    assert.ok(method);
    const named = params.replace('selector', '`key` `rangeEnd` `prefix`').match(/\w+/g) ?? [];
    assert.deepEqual(named.toSorted(), paramNames(method).toSorted());
  }
});
