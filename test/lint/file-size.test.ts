import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { files, root } from './sources.ts';

const bytesMax = 300_000;

test('no file is large, because every clone keeps it forever; a test builds what it needs', () => {
  assert.ok(files.includes('package.json'));
  const large = files.flatMap((file) => {
    const { size } = statSync(join(root, file));
    return size > bytesMax ? [`${file}: ${size} bytes`] : [];
  });
  assert.deepEqual(large, []);
});
