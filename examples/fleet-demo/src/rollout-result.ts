import type { Demo } from './demo.ts';
import { groups } from './demo-settings.ts';
import { doneWith, type Rollout, type Update } from './run-update.ts';

export interface HostResult {
  readonly name: string;
  readonly version: string;
  /** The final state in the host's record. */
  readonly state: string;
  /** The time without a process, and the time out of rotation. */
  readonly offMs: number;
  readonly outMs: number;
  readonly boots: readonly { readonly id: string; readonly pid: number }[];
}

export interface GroupResult {
  readonly name: string;
  readonly limit: number;
  readonly served: number;
  readonly failed: number;
  readonly lastFailure: string;
  /** The maximum number of hosts without a process, and out of rotation, at the same time. */
  readonly mostOff: number;
  readonly mostOut: number;
  readonly hosts: readonly HostResult[];
}

export interface Result {
  readonly update: Update;
  readonly rollout: Rollout;
  readonly groups: readonly GroupResult[];
}

/** Returns the measurements since the version was published. */
export function resultOf(update: Update, rollout: Rollout, demo: Demo): Result {
  const states = new Map(rollout.last?.hosts.map(({ id, state }) => [id, state]));
  return {
    update,
    rollout,
    groups: groups.flatMap(({ name, limit }) => {
      const group = demo.groups.get(name);
      if (group === undefined) return [];
      const { proxy, outages, machines } = group;
      const hosts = machines.map((machine) => ({
        name: machine.name,
        version: machine.boot?.version ?? '',
        state: states.get(machine.name) ?? 'unknown',
        offMs: outages.downMs(machine.name),
        outMs: proxy.outages.downMs(machine.name),
        boots: machine.boots.slice(-2),
      }));
      const { served, failed, lastFailure } = proxy;
      const most = { mostOff: outages.most, mostOut: proxy.outages.most };
      return [{ name, limit, served, failed, lastFailure, ...most, hosts }];
    }),
  };
}

/** Returns a sentence for each exceeded limit and unexpected result; empty if there are none. */
export function faultsOf({ update, rollout, groups: found }: Result): string[] {
  const faults: string[] = [];
  for (const { name, limit, served, failed, lastFailure, mostOff, mostOut } of found) {
    if (served === 0) faults.push(`${name} served no requests`);
    if (failed > 0) faults.push(`${failed} requests to ${name} failed (${lastFailure})`);
    const most = Math.max(mostOff, mostOut);
    if (most > limit)
      faults.push(`${most} hosts in ${name} were down at the same time, but the limit is ${limit}`);
  }
  const hosts = found.flatMap((group) => group.hosts);
  const onNew = hosts.filter(({ version }) => version === update.version).length;
  const seconds = Math.round(rollout.seconds);
  if (update.killsLeader && rollout.killed === undefined) faults.push('no leader was killed');
  if (update.isBad) {
    if (!rollout.isOver) faults.push(`the bad version was not blocked after ${seconds} s`);
    if (onNew > 1) faults.push(`${onNew} of ${hosts.length} hosts got the bad version`);
    return faults;
  }
  const done = rollout.last === undefined ? 0 : doneWith(update, rollout.last);
  if (!rollout.isOver) faults.push(`${done} of ${hosts.length} hosts were done after ${seconds} s`);
  const same = hosts.filter(
    ({ boots: [before, now] }) => now === undefined || before?.pid === now.pid,
  );
  if (same.length > 0) faults.push(`${same.map(({ name }) => name).join(', ')} did not reboot`);
  return faults;
}
