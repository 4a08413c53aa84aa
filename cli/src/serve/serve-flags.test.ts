import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settingKeys, settingName } from '@lockstep/server/internal/config';
import { serveFlags } from './serve-flags.ts';

test('serve has exactly one flag for each setting of a member', () => {
  const flags = Object.keys(serveFlags).map((flag) => flag.replace(/^--| .*$/g, ''));
  assert.deepEqual(flags.sort(), settingKeys.map(settingName).sort());
});
