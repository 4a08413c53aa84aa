/**
 * Gives a seed to each property test that has none, so that a commit passes or fails in the same
 * way in every run.
 */
import * as fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env.LOCKSTEP_FUZZ_SEED ?? 1) });
