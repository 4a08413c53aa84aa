import { test } from 'node:test';
import { noHistory } from './history.ts';
import type { Release } from './releases.ts';
import { type ReleasedVersion, versionOf } from './version.ts';

/**
 * Calls `define` with the versions of the releases, so that it can define tests. A build takes place before the tests, and
 * does not count towards their time limits. Without the history, defines one skipped test instead.
 */
export async function withVersions<const Releases extends readonly Release[]>(
  releases: Releases,
  define: (versions: { readonly [At in keyof Releases]: ReleasedVersion }) => void,
): Promise<void> {
  if (noHistory) {
    test(`the tests with processes of ${releases.join(', ')}`, { skip: noHistory });
    return;
  }
  const versions = await Promise.all(releases.map(versionOf));
  define(versions as { readonly [At in keyof Releases]: ReleasedVersion });
}
