import { type Block, lasting } from './block.ts';
import type { Fleet } from './fleet.ts';
import type { FleetGroup } from './fleet-group.ts';
import { useOf } from './fleet-host.ts';
import type { HostRecord } from './records.ts';
import { policyDefaults } from './settings.ts';

/**
 * Returns a function that tells why hosts of a group must not reboot into a version yet: the canary group has not run it
 * for long enough, or it failed there.
 */
export function canaryBlocks(
  fleet: Fleet,
  { policy }: FleetGroup,
  now: number,
): (target: string | undefined) => Block | undefined {
  const { canary, canaryForMs = policyDefaults.canaryForMs } = policy ?? {};
  if (canary === undefined) return () => undefined;
  const known = new Map<string | undefined, Block | undefined>();
  return (target) => {
    if (!known.has(target)) {
      known.set(target, blockFor(target, { fleet, canary, canaryForMs, now }));
    }
    return known.get(target);
  };
}

function blockFor(
  target: string | undefined,
  what: {
    readonly fleet: Fleet;
    readonly canary: string;
    readonly canaryForMs: number;
    readonly now: number;
  },
): Block | undefined {
  const { fleet, canary, canaryForMs, now } = what;
  const block = (message: string): Block => lasting('canary', message);
  if (target === undefined) {
    return block(
      `its next version is unknown, so it cannot wait for the group ${canary}: its agent finds no kernel, and needs --target-command; FleetLock reports no versions`,
    );
  }
  const group = fleet.groups.get(canary);
  for (const { host, version, reason } of group?.failures.values() ?? []) {
    if (version !== target) continue;
    return block(
      `${host} of the group ${canary} failed: ${reason}; lockstep reboot resume --group ${canary}`,
    );
  }
  let since: number | undefined;
  let hasTried = false;
  for (const host of group?.hosts.values() ?? []) {
    const { record } = host;
    const before = record.earlier?.find(({ version }) => version === target);
    hasTried ||= before !== undefined && before.ms >= canaryForMs;
    if (record.version !== target || record.grant !== undefined) continue;
    if (useOf(host) === 'lost') {
      const fault = record.unfit === undefined ? 'is down' : `has a red check: ${record.unfit}`;
      return block(`${record.name ?? record.id} of the group ${canary} ${fault}`);
    }
    const at = runningSince(record);
    if (at !== undefined) since = Math.min(since ?? at, at);
  }
  if (hasTried) return undefined;
  if (since === undefined) {
    const message = `no host of the group ${canary} runs ${target} yet`;
    const hosts = [...(group?.hosts.values() ?? [])];
    const isOnItsWay = hosts.some(({ record }) => record.request?.target === target);
    return isOnItsWay ? { kind: 'canary', message } : block(message);
  }
  const until = since + canaryForMs;
  if (until <= now) return undefined;
  return { kind: 'canary', message: `the group ${canary} still tries ${target}`, until };
}

/** Agents of version 0.1.0 update `version` alone. */
function runningSince({ running, version, state, since }: HostRecord): number | undefined {
  if (running !== undefined && running.version === version) return running.since;
  return state === 'done' ? since : undefined;
}
