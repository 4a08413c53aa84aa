import type { Scene } from '../scene.ts';
import { deadService, endlessBootJob, pinnedKernel } from './bad-boots.ts';
import { pausedVersion, slowDpkg, unattendedUpgrade, upgradedAgent } from './updates.ts';

/** Scenes start in this order: the longest first, so that no core is idle at the end. */
export const scenes: readonly Scene[] = [
  unattendedUpgrade,
  slowDpkg,
  pinnedKernel,
  pausedVersion,
  deadService,
  upgradedAgent,
  endlessBootJob,
];
