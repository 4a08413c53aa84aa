import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { officialBuilds, whyUnmaintained } from '../../../packaging/contained-node.js';
import { installEnvironment } from '../../runner/environment.ts';
import { npm, run, write } from '../../support/processes/installed-package.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const skip = spawnSync('rpmbuild', ['--version']).error && "install Debian's package rpm";

const unmaintained = whyUnmaintained(process.versions.node);
const warning =
  unmaintained === undefined
    ? ''
    : `Warning: ${unmaintained}, so don't use this build in production.\n${officialBuilds}\n`;

async function unbuiltClone(): Promise<string> {
  const clone = temporaryDirectory();
  await run('git', ['clone', '--quiet', root, clone]);
  await npm(['ci', '--ignore-scripts'], clone);
  return clone;
}

test('in a clean clone, npm run build:deb packages the current sources, not a leftover executable', async () => {
  const clone = await unbuiltClone();
  write(clone, { 'dist/executable/lockstep': 'stale', 'dist/executable/lockstep.licenses': '' });
  const { stdout, stderr } = await run('npm', ['run', '--silent', 'build:deb'], { cwd: clone });
  assert.equal(stderr, warning);
  const tree = temporaryDirectory();
  await run('dpkg-deb', ['--extract', stdout.trim().split('\n').at(-1) ?? '', tree]);
  const { stdout: version } = await run(join(tree, 'usr/bin/lockstep'), ['--version']);
  assert.match(version, /^\d+\.\d+\.\d+/);
});

test('in a clean clone, npm run release writes the files that its notes and the manual name', {
  skip,
}, async () => {
  const clone = await unbuiltClone();
  const words = ['run', '--silent', 'release', '--', '--unmaintained'];
  const { stderr } = await run('npm', words, { cwd: clone });
  assert.equal(
    stderr.replace(/^The packages have no repository URL\. .*\n/m, 'END'),
    `${warning}END`,
  );

  const cwd = join(clone, 'dist/release');
  const smokeTest = join(clone, '.github/scripts/smoke-test-npm.js');
  await run(process.execPath, [smokeTest, cwd], { env: installEnvironment() });
  const files = readdirSync(cwd);
  const { stdout } = await run('sha256sum', ['--check', 'SHA256SUMS'], { cwd });
  assert.equal(stdout.match(/: OK$/gm)?.length, files.length - 1);
  const notes = readFileSync(join(cwd, 'RELEASE-NOTES.md'), 'utf8');
  assert.equal(/^\*\*(Node .*)\.\*\*$/m.exec(notes)?.[1], unmaintained);
  const [, summary] = /^## .*\n\n(.*)/m.exec(
    readFileSync(join(clone, 'docs/changelog.md'), 'utf8'),
  );
  assert.ok(notes.includes(summary), notes);
  assert.match(notes, /Before you upgrade, read `docs\/changelog\.md`/);
  assert.doesNotMatch(
    notes,
    /^## From 1\.[012] /m,
    'the notes have the steps of this version alone',
  );
  assert.doesNotMatch(notes, /\]\(/, 'links into the manual would not work');
  assert.ok(notes.split('\n').length <= 40, 'the notes fit one screen');
  const { version } = JSON.parse(readFileSync(join(clone, 'package.json'), 'utf8'));
  const filesNamed = { 'dist/release/RELEASE-NOTES.md': 3, 'docs/operate/install.md': 9 };
  for (const [page, count] of Object.entries(filesNamed)) {
    const text = readFileSync(join(clone, page), 'utf8').replaceAll('VERSION', version);
    const named = text.match(/lockstep[\w.-]*\d[\w.-]*\.(tgz|deb|rpm|tar\.gz|json)\b/g) ?? [];
    assert.equal(named.length, count, page);
    assert.deepEqual(
      named.filter((name) => !files.includes(name)),
      [],
      page,
    );
  }
});
