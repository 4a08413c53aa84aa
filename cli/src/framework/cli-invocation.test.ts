import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { cliInvocation } from './cli-invocation.ts';

test('suggestions name the CLI so that another shell can find it', (t) => {
  const root = mkdtempSync(join(tmpdir(), 'lockstep-'));
  t.after(() => rmSync(root, { recursive: true }));
  const at = (path: string) => join(root, path);
  for (const folder of ['my bin', 'other', 'node_modules/.bin']) {
    mkdirSync(at(folder), { recursive: true });
  }
  const [program, linked] = [at('my bin/lockstep'), at('node_modules/.bin/lockstep')];
  for (const file of [program, at('other/lockstep')]) writeFileSync(file, '');
  for (const link of [linked, at('etcd')]) symlinkSync(program, link);

  assert.equal(cliInvocation({ PATH: `/nowhere:${at('my bin')}` }, program, root), 'lockstep');
  assert.equal(cliInvocation({}, program, root), "'my bin/lockstep'");
  assert.equal(cliInvocation({}, program, at('my bin')), './lockstep');
  assert.equal(cliInvocation({}, program, at('other')), `'${program}'`);
  assert.equal(cliInvocation({}, program, root, 'win32'), 'node "my bin/lockstep"');
  assert.equal(cliInvocation({}, program, at('my bin'), 'win32'), 'node lockstep');
  assert.equal(cliInvocation({}, at('etcd'), at('my bin')), './lockstep');
  const hidden = { PATH: `${at('other')}:${at('my bin')}` };
  assert.equal(cliInvocation(hidden, program, root), "'my bin/lockstep'");

  const PATH = at('node_modules/.bin');
  assert.equal(cliInvocation({ PATH }, linked, root), 'lockstep');
  const underNpm = { PATH, npm_command: 'exec' };
  assert.equal(cliInvocation(underNpm, linked, root), 'node_modules/.bin/lockstep');
});
