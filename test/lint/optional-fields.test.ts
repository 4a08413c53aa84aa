import assert from 'node:assert/strict';
import { test } from 'node:test';
import { publishedPackages } from '../released/surface/packages.ts';
import { optionalFields } from './optional-fields.ts';

test('every optional field that a program passes accepts undefined, as `tsc --init` requires', () => {
  const { types, strict } = optionalFields(publishedPackages().flatMap(({ entries }) => entries));
  assert.ok(types >= 100, `${types} types`);
  // An undefined condition is rejected at run time, so its type must not invite one.
  const conditions = ['put', 'delete'].map(
    (call) => `@lockstep/client Client().${call}(options).ifRevision`,
  );
  assert.deepEqual(strict, conditions, 'declare `name?: Type | undefined`');
});
