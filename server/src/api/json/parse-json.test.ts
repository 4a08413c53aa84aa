import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RequestError } from '@lockstep/client/internal/protocol';
import { parseJson } from './parse-json.ts';

function errorOf(run: () => unknown): { code: string; message: string } {
  try {
    run();
  } catch (error) {
    assert.ok(error instanceof RequestError);
    return { code: error.code, message: error.message };
  }
  assert.fail('no error was thrown');
}

test('[W-55] invalid JSON is rejected with the position of the first invalid token', () => {
  const cases: [string, number][] = [
    ['', 0],
    ['[1 /* no comments */]', 3],
    ['{"a":1,}', 7],
    ['{"a" 1}', 5],
    ["{'a':1}", 1],
    ['[1 2]', 3],
    ['[1,2', 4],
    ['{"a":"b', 5],
    ['"\\x"', 0],
    ['"\n"', 0],
    ['12abc', 2],
    ['01', 1],
    ['nul', 0],
    ['{"a":1}}', 7],
    ['[1]]', 3],
    ['[}', 1],
    ['{"a":[{"b":tru}]}', 11],
  ];
  for (const [text, at] of cases) {
    const { code, message } = errorOf(() => parseJson(text));
    assert.equal(code, 'parse_error');
    assert.match(message, new RegExp(`at position ${at}\\b`), `${text}: ${message}`);
  }
});

test('[W-55] long invalid JSON is rejected quickly, with a short message', () => {
  const text = `${'['.repeat(100_000)}"${'x'.repeat(1_000_000)}`;
  assert.ok(errorOf(() => parseJson(text)).message.length < 200);
});
