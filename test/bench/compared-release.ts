import type { Release } from '../released/releases.ts';

/** The release that `--released` measures: 1.0, with which docs/internals/performance.md compares. */
export const comparedRelease: Release = 'a5d7deb';
