import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { oldGenerationLimit } from './heap-meter.ts';

const mebibyte = 2 ** 20;

test('the limit is what the old generation can really reach', () => {
  // Memory, the limit that Node 26 reports, flags and the result, in MiB.
  for (const [memory, heapLimit, flags, expected] of [
    [256, 259, '', 160],
    [512, 259, '', 256],
    [1024, 536, '', 512],
    [2048, 1072, '', 1024],
    [4096, 2144, '', 2048],
    [4096, 2060, '--max-semi-space-size=4', 2048],
    [4096, 3168, '--max-old-space-size-percentage=75', 3072],
    [4096, 224, '--max-old-space-size=64 --max_old_space_size=128', 128],
    [4096, 8288, '--max-old-space-size=8192', 4000],
  ] as const) {
    const setup = { memoryBytes: memory * mebibyte, heapLimit: heapLimit * mebibyte, flags };
    assert.equal(oldGenerationLimit(setup) / mebibyte, expected, `${memory} MiB ${flags}`);
  }
});

test('a leak crosses the threshold of the alert before the heap runs out', () => {
  const script = `
    import { setImmediate } from 'node:timers/promises';
    import { HeapMeter } from ${JSON.stringify(import.meta.resolve('./heap-meter.ts'))};
    const meter = new HeapMeter();
    for (const leak = []; ; await setImmediate()) {
      leak.push(new Array(32_000).fill(0));
      const { liveBytes, limitBytes } = meter.read();
      if (liveBytes / limitBytes > 0.8) break;
    }`;
  const flags = ['--max-old-space-size=128', '--max-semi-space-size=16', '--input-type=module'];
  const { status, stderr } = spawnSync(process.execPath, [...flags, '--eval', script], {
    encoding: 'utf8',
  });
  assert.equal(status, 0, stderr);
});
