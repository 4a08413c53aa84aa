import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertOneDeadlockError } from '../../recipes/locks/test/support/deadlock-cycle.ts';
import {
  contendForMutex,
  contendForPermits,
  contendForRwLock,
  contendForSeveral,
} from '../../recipes/locks/test/support/lock-contests.ts';
import { contendInService } from '../../recipes/locks/test/support/lock-service.ts';
import { present } from '../support/versions.ts';
import { releases, releasesSince } from './releases.ts';
import { withVersions } from './with-versions.ts';

await withVersions(releases, (released) => {
  const size = { contenders: released.length + 1, rounds: 2, versions: [present, ...released] };

  test('a mutex has one holder when processes of all versions compete', async (t) => {
    const { entries } = await contendForMutex(t, 1, size);
    assert.ok(entries > 20, `${entries} writes`);
  });

  test('a writer excludes others when readers and writers of all versions compete', async (t) => {
    const { shared, entries } = await contendForRwLock(t, 2, size);
    assert.ok(shared > 5, `${shared} of ${entries} shared`);
  });

  test('a semaphore keeps its limit when processes of all versions compete and resize it', async (t) => {
    // Four processes cannot run all versions at once.
    for (let first = 0; first < released.length; first += 3) {
      const versions = [present, ...released.slice(first, first + 3)];
      const { shared, entries } = await contendForPermits(t, 3, {
        ...size,
        contenders: 4,
        versions,
      });
      assert.ok(shared > 5, `${shared} of ${entries} shared`);
    }
  });

  test('each of several locks has one holder when processes of all versions acquire them together', async (t) => {
    const { entries } = await contendForSeveral(t, 5, size);
    assert.ok(entries > 10, `${entries} acquisitions of the least used lock`);
  });
});

await withVersions(['0.1.0'], (versions) => {
  test('the checks of locks find that work of version 0.1 gets false errors', async (t) => {
    const isFound = /ReentryError: .*, but it does not hold this lock/;
    await assert.rejects(contendInService(t, 3, { versions }), isFound);
  });
});

await withVersions(['1.0.0'], (versions) => {
  test('the checks of locks find the costly waits of version 1.0, and the locks that its close gives away', async (t) => {
    await assert.rejects(contendInService(t, 8, { versions }), /made \d+ calls for \d+ waits/);
    await assert.rejects(contendInService(t, 53, { versions }), /gave away/);
  });
});

await withVersions(releasesSince('1.1.0'), (versions) => {
  for (const released of versions) {
    test(`a service keeps the promises of its locks when replicas of ${released.name} and this version compete`, async (t) => {
      const { finished } = await contendInService(t, 8, { versions: [present, released] });
      assert.ok(finished > 20, `${finished} requests`);
    });
  }
});

await withVersions(['1.0.0'], ([released]) => {
  test('exactly one task of a circle of four gets a DeadlockError, also with processes of 1.0', (t) =>
    assertOneDeadlockError(t, released));
});
