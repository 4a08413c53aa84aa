import type { Alarm, AlarmKind, MemberId } from '@lockstep/client/protocol';

export interface AlarmSelector {
  readonly memberId?: MemberId | undefined;
  readonly alarm?: AlarmKind | undefined;
}

/** The replicated alarms: at most one of each kind per member. */
export class AlarmTable {
  /** Sorted by member id and alarm as strings. */
  #alarms: readonly Alarm[] = [];

  /**
   * Raises an alarm. One raised by an operator (`byHand`) replaces an automatic one, and is not
   * cleared automatically. `byHand` is replicated because a member that replays the log later
   * couldn't derive it from its free space.
   * @returns false if the alarm was already raised.
   */
  raise(raised: Alarm): boolean {
    const isSame = ({ memberId, alarm }: Alarm): boolean =>
      memberId === raised.memberId && alarm === raised.alarm;
    const before = this.#alarms.find(isSame);
    if (before !== undefined && (before.byHand || !raised.byHand)) return false;
    const others = this.#alarms.filter((other) => other !== before);
    this.#alarms = [...others, raised].sort(compareAlarms);
    return before === undefined;
  }

  /**
   * Clears the alarms that match `which` and returns them, sorted. Omitted fields match any alarm.
   */
  clear(which: AlarmSelector): Alarm[] {
    const cleared = this.#alarms.filter((alarm) => matches(which, alarm));
    if (cleared.length > 0) this.#alarms = this.#alarms.filter((alarm) => !matches(which, alarm));
    return cleared;
  }

  list(): readonly Alarm[] {
    return this.#alarms;
  }

  has(alarm: AlarmKind): boolean {
    return this.#alarms.some((other) => other.alarm === alarm);
  }

  hasFor(memberId: MemberId, alarm: AlarmKind): boolean {
    return this.#alarms.some((other) => other.memberId === memberId && other.alarm === alarm);
  }

  restore(alarms: readonly Alarm[]): void {
    this.#alarms = [];
    for (const alarm of alarms) this.raise(alarm);
  }
}

function matches({ memberId, alarm }: AlarmSelector, candidate: Alarm): boolean {
  return (
    (memberId === undefined || memberId === candidate.memberId) &&
    (alarm === undefined || alarm === candidate.alarm)
  );
}

function compareAlarms(left: Alarm, right: Alarm): number {
  if (left.memberId !== right.memberId) return left.memberId < right.memberId ? -1 : 1;
  return left.alarm < right.alarm ? -1 : left.alarm > right.alarm ? 1 : 0;
}
