import type { BlockedVersions } from '../blocks/blocked-versions.ts';
import type { Schedule } from '../calendar/schedule.ts';
import type { CanarySurvey } from '../canary/canary-survey.ts';
import type { FleetKeys } from '../records/keys.ts';
import type { FleetPolicy } from '../records/policy-settings.ts';
import type { OperatorRequest, PaceRecord, UnmetCondition } from '../records/record-types.ts';
import type { FleetGroup } from './fleet-group.ts';
import type { FleetHost } from './fleet-host.ts';
import type { SlotUsage } from './slot-usage.ts';

/** The part of a `Fleet` that rules read. */
export interface FleetState {
  readonly keys: FleetKeys;
  readonly policy: FleetPolicy;
  readonly schedule: Schedule;
  readonly paused: OperatorRequest | undefined;
  readonly versions: BlockedVersions;
  readonly pausedVersions: ReadonlyMap<string, OperatorRequest>;
  readonly blockedVersions: ReadonlySet<string>;
  readonly pace: PaceRecord;
  readonly unmet: UnmetCondition | undefined;
  readonly unreadable: ReadonlyMap<string, string>;
  readonly usage: SlotUsage;
  readonly zones: ReadonlyMap<string, SlotUsage>;
  readonly groups: ReadonlyMap<string, FleetGroup>;
  readonly hosts: ReadonlyMap<string, FleetHost>;
  readonly members: ReadonlyMap<string, FleetHost>;
  readonly holders: readonly FleetHost[];
  group(name: string): FleetGroup;
  survey(now: number): CanarySurvey;
}
