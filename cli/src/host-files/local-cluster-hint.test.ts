import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { markerOf } from './env-file.ts';
import { localClusterHint } from './local-cluster-hint.ts';
import { pathsBelow } from './paths.ts';

test('only a host that was set up by init or join gets a hint about admin.env', (t) => {
  const root = mkdtempSync(join(tmpdir(), 'lockstep-'));
  t.after(() => rmSync(root, { recursive: true }));
  const paths = pathsBelow(root);
  mkdirSync(paths.settings, { recursive: true });
  assert.equal(localClusterHint(paths), undefined);
  writeFileSync(paths.member, 'name: a');
  assert.equal(localClusterHint(paths), undefined);
  writeFileSync(paths.member, markerOf('member join'));
  assert.match(localClusterHint(paths), /a host that has .*admin\.env/);
  writeFileSync(paths.admin, '');
  assert.match(localClusterHint(paths), /run "\. .*admin\.env"/);
});
