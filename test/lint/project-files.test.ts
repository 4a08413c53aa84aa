import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { projectFiles } from '../runner/tree.ts';
import { read } from './sources.ts';

test("the project's files exclude those of editors, builds and the README's examples", (t) => {
  const root = mkdtempSync(join(tmpdir(), 'lockstep-clone-'));
  t.after(() => rmSync(root, { recursive: true }));
  const own = [
    '.github/ci.yml',
    '.gitignore',
    'cli/app.json',
    'cli/dist.ts',
    'test/coverage/a.mjs',
  ];
  const editors = ['.DS_Store', 'cli/.DS_Store', '.vscode/a.json', '.idea/a.xml', 'cli/.a.ts.swp'];
  const examples = ['example.mjs', 'app.json', 'app.cache', 'lockstep-data/identity.json'];
  const builds = ['.git/HEAD', 'cli/dist/a.js', 'cli/node_modules/a/b.js', 'coverage/a.html'];
  for (const file of [...own, ...editors, ...examples, ...builds]) {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), read('.gitignore'));
  }
  assert.deepEqual(projectFiles(root), own);
});
