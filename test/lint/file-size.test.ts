import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { files, root } from './sources.ts';

const bytesMax = 300_000;
/** This list grows with each release. */
const surface = { file: 'test/released/surface/surface.txt', bytesMax: 500_000 };

test('no file is large, because every clone keeps it forever; a test builds what it needs', () => {
  assert.ok(files.includes(surface.file));
  const large = files.flatMap((file) => {
    const { size } = statSync(join(root, file));
    return size > (file === surface.file ? surface.bytesMax : bytesMax)
      ? [`${file}: ${size} bytes`]
      : [];
  });
  assert.deepEqual(large, []);
});
