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
import { withRelease } from './with-release.ts';

await withRelease((released) => {
  const versions = [present, released];
  const size = { contenders: 11, rounds: 2, versions };

  test('a mutex has one holder when processes of both versions compete', async (t) => {
    const { entries } = await contendForMutex(t, 1, size);
    assert.ok(entries > 20, `${entries} writes`);
  });

  test('a writer excludes others when readers and writers of both versions compete', async (t) => {
    const { shared, entries } = await contendForRwLock(t, 2, size);
    assert.ok(shared > 5, `${shared} of ${entries} shared`);
  });

  test('a semaphore keeps its limit when processes of both versions compete and resize it', async (t) => {
    const { shared, entries } = await contendForPermits(t, 3, { ...size, contenders: 4 });
    assert.ok(shared > 5, `${shared} of ${entries} shared`);
  });

  test('each of several locks has one holder when processes of both versions acquire them together', async (t) => {
    const { entries } = await contendForSeveral(t, 5, size);
    assert.ok(entries > 10, `${entries} acquisitions of the least used lock`);
  });

  test('a service keeps the promises of its locks when replicas of both versions compete', async (t) => {
    const { finished } = await contendInService(t, 8, { versions });
    assert.ok(finished > 20, `${finished} requests`);
  });

  test('exactly one task of a circle of four gets a DeadlockError, also with processes of both versions', (t) =>
    assertOneDeadlockError(t, released));
});
