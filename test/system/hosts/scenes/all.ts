import type { Scene } from '../scene.ts';
import { deadService, endlessBootJob, pinnedKernel } from './bad-boots.ts';
import { brokenSshd, correctedKernel, missingModule, replacedLibrary } from './bad-updates.ts';
import { behindCaddy } from './behind-caddy.ts';
import { failedUpdates, updateInSlot } from './installations.ts';
import { threeMembers } from './three-members.ts';
import { threeSteps } from './three-steps.ts';
import { badKernels, failingService, powerCuts } from './trial-boots.ts';
import { pausedVersion, slowDpkg, upgradedAgent } from './updates.ts';

/** Scenes start in this order: the longest first, so that no core is idle at the end. */
export const scenes: readonly Scene[] = [
  badKernels,
  correctedKernel,
  powerCuts,
  threeMembers,
  threeSteps,
  behindCaddy,
  failedUpdates,
  updateInSlot,
  missingModule,
  brokenSshd,
  failingService,
  replacedLibrary,
  slowDpkg,
  pinnedKernel,
  pausedVersion,
  deadService,
  upgradedAgent,
  endlessBootJob,
];
