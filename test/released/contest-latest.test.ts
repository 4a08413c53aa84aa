/** Processes of the latest release meet those of this version. No other release is built for this file. */
import { testLocksAndElections } from './contests/every-release.ts';
import { testJobSchedules, testPausesAndRetries, testRequestedRuns } from './contests/jobs.ts';
import { eitherWay } from './contests/pairs.ts';
import { latestRelease } from './releases.ts';
import { withVersions } from './with-versions.ts';

await withVersions([latestRelease], ([released]) => {
  testLocksAndElections(released);
  testJobSchedules(released);
  testRequestedRuns(released);
  for (const [first, second] of eitherWay(released)) testPausesAndRetries(first, second);
});
