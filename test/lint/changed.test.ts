import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { changeIn, testsReached } from '../runner/changed.ts';
import { sortTests } from '../runner/groups.ts';
import { References } from '../runner/references.ts';
import { batchesOf } from '../runner/schedule.ts';
import { select } from '../runner/selection.ts';
import { withPrograms } from '../support/processes/programs.ts';
import { files, read } from './sources.ts';

const references = new References(files);
const command = 'test/support/processes/built-command.ts';
const tests = files.filter((file) => file.endsWith('.test.ts'));
const reach = (...changed: string[]) => testsReached(changed, tests, references);

describe('a change reaches the tests that use the file', () => {
  const uses: readonly (readonly [how: string, file: string, test: string])[] = [
    ['through an import', 'server/src/core/mvcc/store.ts', 'server/src/core/mvcc/store.test.ts'],
    ['by package name', 'client/src/session/session.ts', 'recipes/locks/test/locks.test.ts'],
    ['in a worker', 'test/simulation/runner/worker.ts', 'test/simulation/runner/sim-tools.test.ts'],
    ['as a golden script', 'server/test/scripts/raft/any.txt', 'server/test/scripts/raft.test.ts'],
    ['as a document', 'docs/reference/protocol.md', 'test/lint/documents.test.ts'],
    ['with a computed name', 'test/released/data/any.tar', 'test/released/data.test.ts'],
    ['in the built command', 'cli/src/main.ts', 'test/system/always/damage.test.ts'],
  ];
  for (const [how, file, user] of uses) {
    test(how, () => assert.ok(reach(file).tests.includes(user), `${file} reaches ${user}`));
  }
});

test('a change does not reach tests that only import types of the file, or do not use it', () => {
  const { tests: reached, guesses } = reach('cli/src/main.ts');
  assert.ok(!reached.includes('client/src/space/codec.test.ts'));
  assert.ok(reached.length < tests.length / 2, `${reached.length} files`);
  assert.deepEqual(guesses, []);
});

test('the nearest tests are first', () => {
  const { tests: reached } = reach('client/src/space/codec.ts');
  assert.equal(reached[0], 'client/src/space/codec.test.ts');
});

test('more tests run, with a reason, if those of a file are not known', () => {
  const lost = reach('client/src/new-and-unused.ts');
  assert.ok(lost.tests.includes('client/src/space/codec.test.ts'));
  assert.match(lost.guesses.join(), /no test imports client\/src\/new-and-unused\.ts/);
  const setting = reach('package-lock.json');
  assert.deepEqual(setting.tests, tests);
  assert.match(setting.guesses.join(), /package-lock\.json can change the result of any test/);
});

test('no change reaches no test', () => {
  assert.deepEqual(reach(), { tests: [], guesses: [] });
});

const withGit = withPrograms('git');

function repository(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-changed-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const author = [
    '-c',
    'user.name=a',
    '-c',
    'user.email=a@localhost',
    '-c',
    'commit.gpgsign=false',
  ];
  const git = (...args: string[]) => execFileSync('git', [...author, ...args], { cwd: folder });
  const commit = (name: string) => {
    writeFileSync(join(folder, name), name);
    git('add', '.');
    git('commit', '--quiet', '--message', `add ${name}`);
  };
  git('init', '--quiet', '--initial-branch=main');
  commit('first');
  return { folder, git, commit };
}

test('changeIn compares with the commit at which the branch left main', withGit, (t) => {
  const { folder, git, commit } = repository(t);
  assert.deepEqual(changeIn(folder).files, []);
  commit('second');
  assert.deepEqual(changeIn(folder).files, [], 'on main, only what is not committed');
  git('checkout', '--quiet', '-b', 'work');
  commit('third');
  unlinkSync(join(folder, 'first'));
  writeFileSync(join(folder, 'with a space'), '');
  const { since, files: changed } = changeIn(folder);
  assert.deepEqual(changed, ['first', 'third', 'with a space']);
  assert.match(since, /^\w+ "add second", where work left main$/);
  assert.deepEqual(changeIn(folder, 'HEAD').files, ['first', 'with a space']);
  assert.throws(() => changeIn(folder, 'nothing'), /git does not know the commit "nothing"/);
});

test(
  '"changed" selects tests, and leaves those of real processes unless they changed',
  withGit,
  (t) => {
    const { folder, git, commit } = repository(t);
    for (const name of ['package.json', 'new.test.ts']) commit(name);
    git('rm', '--quiet', 'package.json');
    const own = ['client/a.test.ts', 'test/system/always/b.test.ts', 'test/system/c.test.ts'];
    const { files: chosen, reasons } = select(folder, ['changed'], own, sortTests(own));
    assert.deepEqual(chosen, ['client/a.test.ts']);
    assert.match(
      reasons.join('\n'),
      /^1 file changed since .*\n.*\nthe change reaches 1 of 1 test files\n/,
    );
    assert.match(reasons.at(-1) ?? '', /skips: npm test -- always, npm test -- system$/);
    assert.throws(
      () => select(folder, ['changed', 'a', 'b'], own, sortTests(own)),
      /takes one commit/,
    );
  },
);

test('npm test explains an argument that selects nothing', () => {
  const run = fileURLToPath(new URL('../run.js', import.meta.url));
  const { status, stdout } = spawnSync(process.execPath, [run, 'nothing'], { encoding: 'utf8' });
  assert.equal(status, 1);
  assert.match(stdout, /"nothing" is not a test file.*\n0 passed, 1 failed\n$/s);
});

test('only tests of the built command wait for the build', () => {
  const batches = batchesOf(tests, (file) => references.imports(file, command));
  const waiting = batches.flatMap((batch) => (batch.needsBuild ? batch.files : []));
  assert.ok(waiting.includes('test/system/always/damage.test.ts'));
  assert.ok(waiting.includes('cli/test/watch.test.ts'));
  assert.ok(waiting.filter((file) => !file.startsWith('test/system/')).length < 5);
  assert.deepEqual(batches.flatMap((batch) => batch.files).toSorted(), tests.toSorted());
});

test('only one file names the built command, so that the runner knows which tests need the build', () => {
  const named = files
    .filter((file) => /^test\/.*\.ts$|\.test\.ts$/.test(file) && !file.startsWith('test/lint/'))
    .filter((file) => read(file).includes("/cli/bin/lockstep.js'"));
  assert.deepEqual(named, [command]);
});
