import { bootc, flatcar } from '../image-hosts.ts';
import type { PlatformName } from '../platforms.ts';
import type { Scenario } from '../scenario.ts';
import { repairedKernel, repeatedOutage } from './alerts.ts';
import { deadService, endlessBootJob, pinnedKernel } from './bad-boots.ts';
import { brokenSshd, correctedKernel, missingModule, replacedLibrary } from './bad-updates.ts';
import { behindCaddy } from './behind-caddy.ts';
import { nginxUpdates } from './behind-nginx.ts';
import { crashingCanary, deployDuringReboot } from './blame.ts';
import { crashLoop } from './crash-loops.ts';
import { deployGuide } from './deploy-guide.ts';
import { badDeploy, rollingDeploys } from './deploys.ts';
import { dnfFix, dnfLibrary, dnfMonth, dnfWarning } from './dnf-updates.ts';
import { differingBatches, fullBootEverywhere, tightBoot } from './full-boot.ts';
import { imageFallback, imageMonth, imageWithoutRuntime } from './images.ts';
import { failedUpdates, fullDisk, updateInSlot } from './installations.ts';
import { interruptedRuns } from './interrupted-runs.ts';
import { flappingServer, replacedNginx } from './nginx-faults.ts';
import {
  backupDuringInstallation,
  libraryWithoutNeedrestart,
  lostMount,
  urgentFix,
  vendorFix,
} from './patched.ts';
import { restartingWorkers } from './restarting-workers.ts';
import { rollout } from './rollout.ts';
import { routineMonth } from './routine-month.ts';
import { soleHost } from './sole-host.ts';
import { sshDeploys } from './ssh-deploys.ts';
import { localBackups, storeMove, storeRenumber, storeRestore } from './store-relocation.ts';
import { storeRepairs, upgradedStore } from './store-repairs.ts';
import { threeMembers } from './three-members.ts';
import { threeSteps } from './three-steps.ts';
import { badKernels, dracutWithoutDisk, failingService, powerCuts } from './trial-boots.ts';
import { pausedVersion, slowDpkg, upgradedAgent } from './updates.ts';
import { wholeFleet } from './whole-fleet.ts';

/** Scenarios start in this order: the longest first, so that no core is idle at the end. */
export const scenarios: Readonly<Record<PlatformName, readonly Scenario[]>> = {
  containers: [
    routineMonth,
    dnfMonth,
    imageMonth(flatcar),
    imageMonth(bootc),
    wholeFleet,
    nginxUpdates,
    deployGuide,
    ...[rollingDeploys, interruptedRuns, badDeploy].flatMap((behind) => [
      behind('HAProxy'),
      behind('nginx'),
    ]),
    threeMembers,
    threeSteps,
    storeRepairs,
    upgradedStore,
    storeRestore,
    localBackups,
    storeMove,
    storeRenumber,
    behindCaddy,
    failedUpdates,
    fullBootEverywhere,
    tightBoot,
    differingBatches,
    vendorFix,
    urgentFix,
    backupDuringInstallation,
    libraryWithoutNeedrestart,
    lostMount,
    repeatedOutage,
    repairedKernel,
    fullDisk,
    crashingCanary,
    deployDuringReboot,
    soleHost,
    sshDeploys,
    crashLoop('PM2'),
    crashLoop('supervisord'),
    crashLoop('Podman'),
    replacedNginx,
    flappingServer,
    updateInSlot,
    dnfFix,
    dnfLibrary,
    dnfWarning,
    imageFallback(flatcar),
    imageWithoutRuntime(flatcar),
    brokenSshd,
    replacedLibrary,
    restartingWorkers,
    slowDpkg,
    deadService,
    upgradedAgent,
    endlessBootJob,
    rollout,
  ],
  // Only scenarios that depend on GRUB or on the running kernel are worth the cost of emulation.
  kernels: [
    badKernels,
    correctedKernel,
    dracutWithoutDisk,
    powerCuts,
    missingModule,
    failingService,
    pinnedKernel,
    pausedVersion,
  ],
};
