import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resolveConfig } from '../config/member.ts';
import { asOnNode24 } from './heap-limit.ts';

test("containers of 640 MiB to 4 GiB have the quotas of 1.8's image", () => {
  const quotaFor = (limit) => resolveConfig({}, asOnNode24(limit * 2 ** 20)).quotaBytes / 2 ** 20;
  assert.deepEqual(
    [344, 408, 536, 816, 1072, 1632, 2144].map(quotaFor).map(Math.round),
    [154, 192, 256, 408, 536, 840, 1096],
  );
});
