import { setTimeout as sleep } from 'node:timers/promises';
import type { FleetStatus, HostState } from '@lockstep/reboot-coordinator';
import type { Demo } from './demo.ts';

export interface Update {
  readonly version: string;
  /** Whether the version breaks the app on every host that boots into it. */
  readonly isBad: boolean;
  /** Whether the store's leader is killed during the rollout. */
  readonly killsLeader: boolean;
}

export interface RolloutView {
  say(line: string): void;
  /** `status` is undefined while the store does not respond. */
  show(status: FleetStatus | undefined): void;
}

export interface Rollout {
  readonly last: FleetStatus | undefined;
  /** Whether the rollout reached the expected final state before the timeout. */
  readonly isOver: boolean;
  readonly killed: string | undefined;
  readonly seconds: number;
}

const pollMs = 200;
const updateMsMax = 120_000;
/** The rollout counts as stopped if no host starts rebooting for this long. */
const quietMs = 2_000;
const doneBeforeKill = 3;
const moving: readonly HostState[] = ['granted', 'draining', 'rebooting', 'verifying'];

/** Publishes the version, and waits until all hosts run it or it is blocked. */
export async function runUpdate(
  update: Update,
  demo: Demo,
  view: RolloutView,
  signal: AbortSignal,
): Promise<Rollout> {
  const began = performance.now();
  await demo.publish(update.version, update.isBad);
  view.say(`Published version ${update.version}.`);
  let last: FleetStatus | undefined;
  let killed: string | undefined;
  let overSince: number | undefined;
  const rollout = (isOver: boolean): Rollout => ({
    last,
    isOver,
    killed,
    seconds: (performance.now() - began) / 1000,
  });
  while (performance.now() - began < updateMsMax) {
    signal.throwIfAborted();
    const status = await demo.status();
    view.show(status);
    last = status ?? last;
    if (status !== undefined) {
      if (
        update.killsLeader &&
        killed === undefined &&
        doneWith(update, status) >= doneBeforeKill
      ) {
        killed = await demo.store.killLeader();
        view.say(`Killed the leader, ${killed}, with SIGKILL.`);
      }
      overSince = hasEnded(update, status, demo) ? (overSince ?? performance.now()) : undefined;
      const quietForMs = update.isBad ? quietMs : 0;
      if (overSince !== undefined && performance.now() - overSince >= quietForMs) {
        return rollout(true);
      }
    }
    await sleep(pollMs, undefined, { signal });
  }
  return rollout(false);
}

/** Counts the hosts that have settled on the version. One whose request was withdrawn is idle. */
export function doneWith({ version }: Update, { hosts }: FleetStatus): number {
  return hosts.filter((host) => ['done', 'idle'].includes(host.state) && host.version === version)
    .length;
}

/** Returns whether a good update has reached all hosts, or a bad one is blocked. */
function hasEnded(update: Update, status: FleetStatus, demo: Demo): boolean {
  return update.isBad
    ? isBlocked(update, status) && isQuiet(status)
    : isComplete(update, status, demo);
}

export function isComplete(update: Update, status: FleetStatus, demo: Demo): boolean {
  return doneWith(update, status) === demo.machines.length && demo.areAllInRotation;
}

export function isBlocked({ version }: Update, { stoppedVersions = [] }: FleetStatus): boolean {
  return stoppedVersions.some((one) => one.version === version);
}

export function isQuiet({ hosts }: FleetStatus): boolean {
  return !hosts.some(({ state }) => moving.includes(state));
}
