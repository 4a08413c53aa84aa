import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { write } from '../../support/processes/installed-package.ts';
import { Program, temporaryDirectory } from '../../support/processes/processes.ts';
import { sourceFlags } from '../../support/processes/source-flags.ts';

const script = `
  import { writeFileSync } from 'node:fs';
  import { tmpdir } from 'node:os';
  import { endWithParent, runInside } from '${new URL('namespaces.ts', import.meta.url)}';
  if (!process.argv.includes('--inside')) process.exit(await runInside([]));
  endWithParent();
  writeFileSync(tmpdir() + '/own', '');
  process.exit(0);`;

/** Returns what is left in a stand-in for /tmp that already holds another program's file. */
async function leftAfter(args) {
  const [sources, shared] = [temporaryDirectory(), temporaryDirectory()];
  write(sources, { 'isolated.mjs': script });
  write(shared, { foreign: '' });
  const program = new Program([...sourceFlags, join(sources, 'isolated.mjs'), ...args], {
    executable: process.execPath,
    variables: { TMPDIR: shared, TEST_DISK_TMPDIR: shared },
  });
  assert.equal((await program.ended()).code, 0, program.describe());
  return readdirSync(shared).sort();
}

test('an isolated program removes its own temporary files and no others', async () => {
  assert.deepEqual(await leftAfter([]), ['foreign']);
});

test('a program that is given --inside by hand removes nothing', async () => {
  assert.deepEqual(await leftAfter(['--inside']), ['foreign', 'own']);
});
