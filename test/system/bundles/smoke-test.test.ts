/** The smoke test that the GitHub workflow runs on macOS and Windows. */
import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { steps } from '../../../.github/scripts/smoke-test/steps.js';
import { installEnvironment } from '../../runner/environment.ts';
import { npmPackages, run } from '../../support/processes/installed-package.ts';

const script = fileURLToPath(
  new URL('../../../.github/scripts/smoke-test-npm.js', import.meta.url),
);

test('the npm tarballs pass their smoke test', async () => {
  const [tarball] = await npmPackages('https://git.example/team/lockstep');
  const env = installEnvironment();
  const { stdout } = await run(process.execPath, [script, dirname(tarball)], { env });
  assert.equal(stdout.match(/^passed: /gm).length, Object.keys(steps).length + 2);
});
