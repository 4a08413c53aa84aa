/** Detects policy changes that let more hosts go down than before. */
import type { Fleet } from '../fleet/fleet.ts';
import type { SlotUsage } from '../fleet/slot-usage.ts';
import type { Limit, PastLimits } from '../records/policy-settings.ts';

export type Limits = Pick<PastLimits, 'limit' | 'zoneLimit' | 'writeOff'>;

/**
 * A policy change that allows more hosts in a group, a zone or the fleet to be down at the same
 * time.
 */
export interface LimitIncrease {
  /** The group, zone or fleet as it appears in messages, such as `group "db"`. */
  readonly what: string;
  readonly hosts: number;
  /** How many hosts could be down before the change; 0 for a group that was not declared. */
  readonly before: number;
  /**
   * How many hosts may be down after the change. Can exceed `hosts`, for example because of a typo.
   */
  readonly after: number;
  /**
   * Whether the change allows two or more additional hosts to go down, in which case it can be
   * delayed.
   */
  readonly isByMany: boolean;
}

interface LimitScope {
  readonly what: string;
  readonly usage: SlotUsage;
  readonly limitOf: (limits: Limits) => Limit | undefined;
  readonly writeOffOf: (limits: Limits) => number | undefined;
}

/**
 * Returns how many hosts may be down at the same time. @param unlimited the result if there is no
 * limit.
 */
export function downMax(
  usage: SlotUsage,
  { limit, writeOff = 0 }: Limits,
  unlimited: number,
): number {
  return limit === undefined ? unlimited : usage.slots(limit) + writeOff;
}

/**
 * Returns where the new limits let more hosts go down than the old ones.
 * @param group undefined for the limits of the fleet.
 * @param before undefined for a group that was not declared, of which no host could go down.
 */
export function limitIncreases(
  fleet: Fleet,
  group: string | undefined,
  before: Limits | undefined,
  after: Limits,
): LimitIncrease[] {
  return scopesOf(fleet, group).flatMap(({ what, usage, limitOf, writeOffOf }) => {
    const { hosts } = usage;
    // Without a limit, a fleet lets every host go down, but a group is undeclared and lets none.
    const unlimited = group === undefined ? hosts : 0;
    const most = (limits: Limits): number =>
      downMax(usage, { limit: limitOf(limits), writeOff: writeOffOf(limits) }, unlimited);
    const was = most(before ?? {});
    const is = most(after);
    const down = Math.min(hosts, is);
    // A limit of one never counts as an increase, because every declared group allows that.
    if (down <= Math.max(1, Math.min(hosts, was))) return [];
    return [{ what, hosts, before: was, after: is, isByMany: is > was + 1 }];
  });
}

function scopesOf(fleet: Fleet, group: string | undefined): LimitScope[] {
  const limitOf = ({ limit }: Limits): Limit | undefined => limit;
  const writeOffOf = ({ writeOff }: Limits): number | undefined => writeOff;
  if (group !== undefined) {
    const usage = fleet.groups.get(group)?.usage;
    const what = `group ${JSON.stringify(group)}`;
    return usage === undefined ? [] : [{ what, usage, limitOf, writeOffOf }];
  }
  const zones = [...fleet.zones].map(([zone, usage]) => ({
    what: `zone ${JSON.stringify(zone)}`,
    usage,
    limitOf: ({ zoneLimit }: Limits) => zoneLimit,
    writeOffOf: () => 0,
  }));
  return [{ what: 'the fleet', usage: fleet.usage, limitOf, writeOffOf }, ...zones];
}
