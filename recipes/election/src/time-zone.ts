export const dayMs = 24 * 3_600_000;

/** The offsets from UTC in milliseconds before and after a time. */
export interface ClockChange {
  readonly before: number;
  readonly after: number;
  readonly at: number;
}

export class TimeZone {
  readonly #format: Intl.DateTimeFormat;
  #lastChange: ClockChange | undefined;

  /** @throws RangeError if the name is unknown. */
  constructor(name: string) {
    this.#format = new Intl.DateTimeFormat('en-US', { timeZone: name, timeZoneName: 'longOffset' });
  }

  /** Returns the change of the clocks within a day before or after a time. Without one, both offsets are equal. */
  changeNear(ms: number): ClockChange {
    const last = this.#lastChange;
    if (last !== undefined && ms - dayMs < last.at && last.at <= ms + dayMs) return last;
    let [early, late] = [Math.floor(ms - dayMs), Math.ceil(ms + dayMs)];
    const [before, after] = [this.#offsetAt(early), this.#offsetAt(late)];
    if (before === after) return { before, after, at: ms };
    while (late - early > 1) {
      const middle = Math.floor((early + late) / 2);
      if (this.#offsetAt(middle) === before) early = middle;
      else late = middle;
    }
    this.#lastChange = { before, after, at: late };
    return this.#lastChange;
  }

  #offsetAt(ms: number): number {
    const [, sign, hours = 0, minutes = 0] =
      /GMT([+\u2212-])(\d+):(\d+)/.exec(this.#format.format(ms)) ?? [];
    const offsetMs = (Number(hours) * 60 + Number(minutes)) * 60_000;
    return sign === '+' || offsetMs === 0 ? offsetMs : -offsetMs;
  }
}
