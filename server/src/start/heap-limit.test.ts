import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resolveConfig } from '../config/member.ts';
import { asOnNode24 } from './heap-limit.ts';

test("containers of 1, 2 and 4 GiB have the quotas of 1.8's image", () => {
  const quotaFor = (limit) => resolveConfig({}, asOnNode24(limit * 2 ** 20)).quotaBytes / 2 ** 20;
  assert.deepEqual([536, 1072, 2144].map(quotaFor), [256, 536, 1096]);
});
