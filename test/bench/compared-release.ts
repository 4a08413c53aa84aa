import { latestRelease, type Release, releases } from '../released/releases.ts';

const { BENCH_RELEASE: given = latestRelease } = process.env;
const found = releases.find((release) => release === given);
if (found === undefined) throw new Error(`BENCH_RELEASE must be one of ${releases.join(', ')}`);

/** What `--released` measures: by default the latest release. */
export const comparedRelease: Release = found;
