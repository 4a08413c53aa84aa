import { test } from 'node:test';
import { noHistory } from './history.ts';
import { latestRelease } from './releases.ts';
import { type ReleasedVersion, releasedVersion } from './version.ts';

/**
 * Calls `define` with the libraries of the latest release, so that it can define tests. A build takes place before the
 * tests, and does not count towards their time limits. Without the history, defines one skipped test instead.
 */
export async function withRelease(define: (released: ReleasedVersion) => void): Promise<void> {
  if (noHistory) test(`the tests with processes of ${latestRelease}`, { skip: noHistory });
  else define(await releasedVersion());
}
