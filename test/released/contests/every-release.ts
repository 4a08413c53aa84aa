import type { ReleasedVersion } from '../version.ts';
import { testElections } from './elections.ts';
import { testFences } from './fences.ts';
import { testLockNames, testLockQueues } from './lock-queues.ts';
import { eitherWay } from './pairs.ts';

/** Defines the tests of locks, elections and fences that hold for each release. */
export function testLocksAndElections(released: ReleasedVersion): void {
  testLockNames(released);
  testFences(released);
  for (const [first, second] of eitherWay(released)) {
    testLockQueues(first, second);
    testElections(first, second);
  }
}
