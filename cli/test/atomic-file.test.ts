import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { diskTmpdir } from '../../test/runner/environment.ts';
import { turn } from '../../test/support/time/turn.ts';
import { removeLeftovers, replaceSharedFile } from '../src/framework/atomic-file.ts';

function emptyDirectory(t: TestContext): string {
  const directory = mkdtempSync(join(diskTmpdir(), 'lockstep-atomic-'));
  t.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

function write(directory: string, name: string): Promise<void> {
  return replaceSharedFile(join(directory, name), Buffer.from(name), {
    before: undefined,
    mode: 0o600,
  });
}

test('writers with the same process id keep their files apart', async (t) => {
  const directory = emptyDirectory(t);
  const names = ['a', 'b', 'c', 'd'];
  await Promise.all(names.map((name) => write(directory, name)));
  for (const name of names) assert.equal(readFileSync(join(directory, name), 'utf8'), name);
  assert.deepEqual(readdirSync(directory), names);
});

test('a file is written although another process deletes its temporary file', async (t) => {
  const directory = emptyDirectory(t);
  const writing = write(directory, 'a');
  while (readdirSync(directory).length === 0) await turn();
  for (const name of readdirSync(directory)) if (name !== 'a') rmSync(join(directory, name));
  await writing;
  assert.equal(readFileSync(join(directory, 'a'), 'utf8'), 'a');
});

test('only the temporary files of other running processes stay', async (t) => {
  const directory = emptyDirectory(t);
  for (const end of [process.pid, `${process.pid}-a`, `${process.ppid}-a`])
    writeFileSync(join(directory, `.lockstep-tmp-${end}`), '');
  await removeLeftovers(directory);
  assert.deepEqual(readdirSync(directory), [`.lockstep-tmp-${process.ppid}-a`]);
});
