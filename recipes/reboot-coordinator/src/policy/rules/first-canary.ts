/**
 * One host in the whole fleet tests a new kernel first. Before a host becomes its own group's
 * canary, it therefore waits for a canary in another group that already has the same kernel.
 */

import { canaryPeriodsOf, healthyMsOf, passesOf } from '../canary-passes.ts';
import { hasLeft } from '../departed-hosts.ts';
import { type FleetHost, nameOf } from '../fleet-host.ts';
import {
  holdsSlot,
  isPastReboot,
  requestOf,
  type SlotPhase,
  slotOf,
} from '../records/host-phases.ts';
import { kernelsAmong } from '../records/package-lists.ts';
import { decodeUpdate, type Update } from '../records/update.ts';
import { canaryWait, waitForCanary } from './canary-reasons.ts';
import type { HostContext } from './rule-context.ts';
import type { Block } from './wait-reason.ts';

/** Until some host has booted a kernel that agents install, only its packages are known. */
interface Kernel {
  readonly version: string | undefined;
  readonly packages: readonly string[];
}

/** @param forMs the canary period of the host's own group. */
export function firstCanaryWaitReason(
  context: HostContext,
  update: Update,
  forMs: number,
): Block | undefined {
  const { fleet, group, host, now } = context;
  const kernel = kernelOf(context, update);
  if (kernel === undefined) return undefined;
  let first: { readonly host: FleetHost; readonly until: number } | undefined;
  for (const other of fleet.groups.values()) {
    const [otherMs] = canaryPeriodsOf(fleet, other.name);
    if (other === group || otherMs === undefined) continue;
    const periodMs = Math.min(forMs, otherMs);
    if (passesOf(fleet, other, now).all.some((pass) => isSameKernel(kernel, pass)))
      return undefined;
    for (const tester of other.hosts.values()) {
      const isRunning = isSameKernel(kernel, { version: tester.record.version });
      const until =
        now + periodMs - ((isRunning ? healthyMsOf(tester, 0, now) : undefined) ?? -Infinity);
      if (until <= now) return undefined;
      // A canary that needed a reboot to recover is probably paused for a rollback.
      const isExcused = tester.paused !== undefined && tester.record.trying?.isSuspect !== true;
      if (isExcused || hasLeftHealthy(tester)) continue;
      if (!isRunning && !holdsEarlierSlot(tester, kernel, host)) continue;
      if (first === undefined || until < first.until) first = { host: tester, until };
    }
  }
  const name = kernel.version ?? 'the new kernel';
  if (first === undefined || first.until === Infinity) return waitForCanary(first?.host, name);
  const who = `${nameOf(first.host)} in group ${first.host.record.group}`;
  return canaryWait(`${who} is testing ${name} first`, first.until);
}

function kernelOf({ fleet }: HostContext, update: Update): Kernel | undefined {
  if (update.kind === 'kernel') return { version: update.name, packages: [] };
  const packages = kernelsAmong(update.packages);
  if (packages === undefined) return undefined;
  const unbooted = { version: undefined, packages };
  for (const { record, phase } of fleet.hosts.values()) {
    const tested = record.trying && decodeUpdate(record.trying);
    if (tested?.kind === 'kernel' && isSameKernel(unbooted, tested))
      return { version: tested.name, packages };
    // A host may have installed the kernel in an earlier slot, for example before a fallback.
    const target = requestOf(phase)?.target;
    const isNew = target !== undefined && target !== (slotOf(phase)?.version ?? record.version);
    if (isNew && isSameKernel(unbooted, { packages: record.newKernels }))
      return { version: target, packages };
  }
  return unbooted;
}

function isSameKernel(
  kernel: Kernel,
  other: {
    readonly version?: string | undefined;
    readonly packages?: readonly string[] | undefined;
  },
): boolean {
  if (kernel.version !== undefined && kernel.version === other.version) return true;
  return kernel.packages.some((one) => other.packages?.includes(one));
}

/** The removal of a canary that left while failing is about to block the kernel. */
function hasLeftHealthy(host: FleetHost): boolean {
  const { redSince, isSuspect } = host.record.trying ?? {};
  return hasLeft(host) && (redSince ?? isSuspect) === undefined;
}

/** The earlier slot wins, unless it is too late to cancel the other host's reboot. */
function holdsEarlierSlot({ phase }: FleetHost, kernel: Kernel, own: FleetHost): boolean {
  if (!holdsSlot(phase)) return false;
  const { target: version, packages = phase.slot.installed } = phase.request;
  const isEarlier = Number(phase.slot.id) < Number(slotOf(own.phase)?.id ?? Infinity);
  return isSameKernel(kernel, { version, packages }) && (isEarlier || isApproved(phase));
}

function isApproved(phase: SlotPhase): boolean {
  if (phase.kind === 'rechecked') return phase.verdict.whyNot === undefined;
  return phase.kind === 'rebooting' || phase.kind === 'overdue' || isPastReboot(phase);
}
