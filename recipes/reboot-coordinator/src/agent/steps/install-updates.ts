/** The `installing` phase: a drained host installs its updates. */

import type { SlotHolder } from '../../policy/records/host-phases.ts';
import { packagesMax, packagesText } from '../../policy/records/package-lists.ts';
import {
  markFailed,
  markInstalled,
  markVerifying,
  withoutInstalled,
} from '../../policy/steps/slot-transitions.ts';
import {
  type AgentContext,
  changeInSlot,
  hookFactsOf,
  isUnderRepair,
  newBootOf,
} from '../context.ts';
import type { PendingUpdates } from '../host.ts';

/**
 * Returns the host's pending updates, sorted so that their order doesn't depend on the installer.
 */
export async function pendingUpdates(
  { settings, until }: AgentContext,
  isDecisive = false,
): Promise<PendingUpdates> {
  const found = (await settings.host.installer?.pending(until, isDecisive)) ?? { packages: [] };
  return { ...found, packages: [...found.packages].sort().slice(0, packagesMax) };
}

/**
 * Waits for the installation. The host then drains again if it needs a reboot, and is verified
 * otherwise.
 */
export async function install(own: SlotHolder, context: AgentContext): Promise<void> {
  const { settings, until, store, bootId } = context;
  const { host, onEvent } = settings;
  const { id: slotId, installed: packages = [] } = own.phase.slot;
  onEvent(`installing ${packagesText(packages)}`);
  const result = await host.installer?.install({ ...hookFactsOf(own), packages }, until);
  if (until.aborted) return;
  if (result?.isDone !== true) {
    const reason = `the installation failed: ${result?.why || 'the agent no longer installs updates'}`;
    onEvent(reason);
    const blames = result?.hasBegun === true ? 'update' : 'nothing';
    const isDiskFull = result?.isDiskFull;
    const isPaused = await isUnderRepair(own.id, context);
    await changeInSlot(slotId, context, (now, at) =>
      markFailed(now, { slotId, at, reason, blames, isDiskFull, isPaused, isInService: false }),
    );
    return;
  }
  const left = (await pendingUpdates(context, true)).packages;
  const manualReboot = await store.client.get(store.keys.now(own.id), { signal: until });
  const needsReboot =
    manualReboot !== undefined || (await host.needsReboot(until)).needed === 'yes';
  if (until.aborted) return;
  // Don't reboot if the host has already booted in this slot, for example after a power failure. A
  // slot covers only one boot.
  const mayReboot = needsReboot && bootId === own.phase.slot.bootId;
  onEvent(mayReboot ? 'installed; a reboot is needed' : 'installed; running checks');
  const boot = await newBootOf(own, context);
  await changeInSlot(slotId, context, (found, at) => {
    const now = withoutInstalled(found, left);
    return mayReboot && now.phase.kind === 'installing'
      ? markInstalled(now, slotId, at)
      : markVerifying(now, { ...boot, at });
  });
}
