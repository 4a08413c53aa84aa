/** The guardian's entry point when Lockstep is used as a library. */
import { actAfterDeath } from './crash-cleanup-node.ts';

void actAfterDeath();
