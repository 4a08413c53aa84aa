import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { sourceFlags } from '../loader/flags.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-loader-'));
after(() => rmSync(folder, { recursive: true }));

function run(source: string) {
  const file = join(folder, 'program.ts');
  writeFileSync(file, source);
  return spawnSync(process.execPath, [...sourceFlags, file], { encoding: 'utf8' });
}

test('an edited file is never served from the cache', () => {
  for (const word of ['old', 'new', 'old']) {
    assert.equal(run(`console.log('${word}' as string);`).stdout, `${word}\n`);
  }
});

test('a stack trace points to the source line', () => {
  const { stderr } = run("interface A {\n  a: 1;\n}\n\nthrow new Error('here');\n");
  assert.match(stderr, /at .*program\.ts:5:7/);
});
