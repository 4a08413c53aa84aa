import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stripPreloads } from './strip-preloads-node.ts';

test('preloads are removed in each spelling, and other flags stay', () => {
  for (const preload of [
    '-r dotenv/config',
    '--require=./metrics.cjs',
    String.raw`--require "/my \"app\"/metrics.cjs"`,
    '"--import=./my app.mjs"',
    '--import  ./a.mjs --loader ./b.mjs --experimental_loader=./c.mjs',
  ]) {
    const stripped = stripPreloads(`--use-openssl-ca ${preload} --title "a -r b"`);
    assert.equal(stripped, '--use-openssl-ca --title "a -r b"', preload);
  }
});
