/** The guardian's entry point when Lockstep is used as a library. */
import { actAfterDeath } from './after-death-node.ts';

void actAfterDeath();
