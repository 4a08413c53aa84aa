import assert from 'node:assert/strict';
import { test } from 'node:test';
import { watchOperands } from './watch.ts';

/** Like commander, removes options and the first "--". */
function operandsOf(line: readonly string[]): string[] {
  const dashes = line.indexOf('--');
  const [before, after] = dashes < 0 ? [line, []] : [line.slice(0, dashes), line.slice(dashes + 1)];
  return [...before.filter((word) => !word.startsWith('-')), ...after];
}

function parse(...line: string[]): unknown {
  return watchOperands(operandsOf(line), line);
}

test('watchOperands returns the keys before "--" and the command after it', () => {
  assert.deepEqual(parse('a'), { key: 'a', rangeEnd: undefined, command: undefined });
  assert.deepEqual(parse('a', 'b'), { key: 'a', rangeEnd: 'b', command: undefined });
  assert.deepEqual(parse('--prefix', 'a', '--', 'sh', '-c', 'x'), {
    key: 'a',
    rangeEnd: undefined,
    command: ['sh', '-c', 'x'],
  });
  assert.deepEqual(parse('a', 'b', '--', 'x', '--', 'y'), {
    key: 'a',
    rangeEnd: 'b',
    command: ['x', '--', 'y'],
  });
});

test('watchOperands accepts a key that begins with "-" after a leading "--"', () => {
  assert.deepEqual(parse('--', '-a'), { key: '-a', rangeEnd: undefined, command: undefined });
  assert.deepEqual(parse('--prefix', '--', '-a', '--', 'x', '-y'), {
    key: '-a',
    rangeEnd: undefined,
    command: ['x', '-y'],
  });
});

test('watchOperands refuses a missing key, a missing command and extra operands', () => {
  assert.throws(() => parse('a', '--'), /a command must follow "--"/);
  assert.throws(() => parse('--', '-a', '--'), /a command must follow "--"/);
  assert.throws(() => parse('a', 'b', 'c'), /unexpected argument "c".*--also.*"--" before/);
  assert.throws(() => parse('--', '--', 'x'), /missing key/);
});
