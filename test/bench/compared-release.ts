import { type Release, releases } from '../released/releases.ts';

const { BENCH_RELEASE: given = '085b682' } = process.env;
const found = releases.find((release) => release === given);
if (found === undefined) throw new Error(`BENCH_RELEASE must be one of ${releases.join(', ')}`);

/** What `--released` measures: by default 1.1. */
export const comparedRelease: Release = found;
