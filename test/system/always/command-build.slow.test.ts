import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { appendFileSync, cpSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { temporaryDirectory } from '../../support/processes/processes.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const run = promisify(execFile);

test("a CLI build keeps the previous build's files, which running commands may still load", async () => {
  const project = temporaryDirectory();
  for (const path of ['package.json', 'packaging', 'cli/src']) {
    cpSync(join(root, path), join(project, path), { recursive: true });
  }
  for (const path of ['node_modules', 'client']) symlinkSync(join(root, path), join(project, path));
  const build = async (): Promise<string[]> => {
    await run(process.execPath, [join(project, 'packaging/cli-bundle.js')]);
    return readdirSync(join(project, 'cli/dist/command'));
  };

  const first = await build();
  appendFileSync(join(project, 'cli/src/keys/txn.ts'), "\nprocess.title = 'another build';\n");
  const second = await build();
  const third = await build();

  const txn = (names: readonly string[]) => names.filter((name) => name.startsWith('txn-'));
  assert.equal(txn(first).length, 1);
  assert.deepEqual(
    first.filter((name) => !second.includes(name)),
    [],
  );
  assert.equal(txn(second).length, 2);
  assert.deepEqual(
    txn(third),
    txn(second).filter((name) => !first.includes(name)),
  );
  assert.deepEqual(
    txn(readdirSync(join(project, 'cli/dist/code-cache'))),
    txn(third).map((name) => `${name}.cache`),
  );
});
