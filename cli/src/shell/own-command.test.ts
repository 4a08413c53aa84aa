import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { ownCommand } from './own-command.ts';

test("suggestions name the CLI so that another shell can find it", (t) => {
  const root = mkdtempSync(join(tmpdir(), 'lockstep-'));
  t.after(() => rmSync(root, { recursive: true }));
  const at = (path: string) => join(root, path);
  for (const folder of ['my bin', 'other', 'node_modules/.bin']) {
    mkdirSync(at(folder), { recursive: true });
  }
  const [program, linked] = [at('my bin/lockstep'), at('node_modules/.bin/lockstep')];
  for (const file of [program, at('other/lockstep')]) writeFileSync(file, '');
  for (const link of [linked, at('etcd')]) symlinkSync(program, link);

  assert.equal(ownCommand({ PATH: `/nowhere:${at('my bin')}` }, program, root), 'lockstep');
  assert.equal(ownCommand({}, program, root), "'my bin/lockstep'");
  assert.equal(ownCommand({}, program, at('my bin')), './lockstep');
  assert.equal(ownCommand({}, program, at('other')), `'${program}'`);
  assert.equal(ownCommand({}, at('etcd'), at('my bin')), './lockstep');
  const hidden = { PATH: `${at('other')}:${at('my bin')}` };
  assert.equal(ownCommand(hidden, program, root), "'my bin/lockstep'");

  const PATH = at('node_modules/.bin');
  assert.equal(ownCommand({ PATH }, linked, root), 'lockstep');
  const underNpm = { PATH, npm_command: 'exec' };
  assert.equal(ownCommand(underNpm, linked, root), 'node_modules/.bin/lockstep');
});
