import { invalid, messageOf, TimeZone } from '@lockstep/client/internal';
import { Cron, CronPattern } from 'croner';

// Steps in the weekday field end on Saturday.
/** `sloppyRanges` accepts `0/5`, which Quartz and NestJS users write. */
const cronOptions = { utcOffset: 0, sloppyRanges: true };

/**
 * A cron expression's scheduled times. Across daylight saving time changes, hourly expressions
 * follow elapsed time. For all others, a repeated local time fires only on its first occurrence,
 * and a skipped one is delayed by the size of the jump.
 */
export class CronSchedule {
  readonly cron: string;
  readonly timeZone: string;
  /** Matches local times as if they were UTC. */
  readonly #localTimes: Cron;
  readonly #zone: TimeZone;
  readonly #isHourly: boolean;

  /**
   * @throws InvalidError if the expression or the time zone is invalid, or no date matches the
   * expression.
   */
  constructor(cron: string, timeZone: string) {
    const given = `invalid schedule (cron ${JSON.stringify(cron)}, timeZone ${JSON.stringify(timeZone)})`;
    this.cron = cron;
    this.timeZone = timeZone;
    const refusal = (why: unknown): Error => invalid(`${given}: ${messageOf(why)}`);
    try {
      this.#zone = TimeZone.named(timeZone);
      this.#localTimes = new Cron(cron, cronOptions);
    } catch (error) {
      throw refusal(error);
    }
    if (this.#localTimes.getOnce() !== null)
      throw refusal('expected a cron expression, not a date');
    this.#isHourly = new CronPattern(cron, undefined, cronOptions).hour.every(Boolean);
    if (this.#nextAt(0, 0) === Infinity) throw refusal('the expression never matches any date');
  }

  /** The format stored in the job record. */
  get text(): string {
    return `${this.cron} ${this.timeZone}`;
  }

  /**
   * Parses {@link text}. Returns undefined if this process doesn't support the expression or time
   * zone.
   */
  static from(text: string): CronSchedule | undefined {
    const { cron, timeZone } = splitSchedule(text);
    try {
      return new CronSchedule(cron, timeZone);
    } catch {
      return undefined;
    }
  }

  /** Explains the difference if crontab would run this expression on other days. */
  crontabConflict(): string | undefined {
    const fields = this.cron.trim().split(/\s+/);
    const [, , day = '', , weekday = ''] = fields;
    const hasStar = day.startsWith('*') || weekday.startsWith('*');
    const isPlain = [day, weekday].some((field) => /^(?:[*?]$|\+)/.test(field));
    if (fields.length !== 5 || !hasStar || isPlain) return undefined;
    const daysOf = (last: string): string =>
      String(new Cron(`0 0 ${day} * ${last}`, cronOptions).nextRuns(60, new Date(0)));
    if (daysOf(weekday) === daysOf(`+${weekday}`)) return undefined;
    const both = [...fields.slice(0, -1), `+${weekday}`].join(' ');
    return (
      `"${this.cron}" would run when either the day of the month or the day of the week matches, whereas crontab ` +
      `requires both to match because one of them starts with "*"; to get the crontab behavior, use "${both}", and to match either, replace "*" with a range such as 1-31 or 0-6`
    );
  }

  has(ms: number): boolean {
    return this.next(ms - 1) === ms;
  }

  /**
   * Returns the last scheduled time at or before `ms`. @param known any scheduled time at or before
   * `ms`.
   */
  latest(ms: number, known: number): number {
    let latest = known;
    // Widen the search exponentially, so that a long gap with many scheduled times stays cheap.
    for (let span = 1_000; ms - span > known; span *= 8) {
      const found = this.next(ms - span);
      if (found === undefined || found > ms) continue;
      latest = found;
      break;
    }
    for (;;) {
      const next = this.next(latest);
      if (next === undefined || next > ms) return latest;
      latest = next;
    }
  }

  /** Returns the first scheduled time after `ms`; undefined if there is none. */
  next(ms: number): number | undefined {
    for (let from = ms; ;) {
      const found = this.#nextNear(from);
      if (found <= from + dayMs) return found;
      if (found === Infinity) return undefined;
      from = Math.max(from + dayMs, found - dayMs);
    }
  }

  /**
   * Like {@link next}, but a result more than a day ahead may be off by a daylight saving time
   * shift.
   */
  #nextNear(ms: number): number {
    const { before, after, at } = this.#zone.changeNear(ms);
    if (before === after) return this.#nextAt(ms, before);
    const jumpMs = this.#isHourly ? 0 : after - before;
    const early = this.#nextAt(ms, before);
    const late = this.#nextAt(Math.max(ms, at + Math.max(0, -jumpMs) - 1), after);
    return early < at + Math.max(0, jumpMs) ? Math.min(early, late) : late;
  }

  #nextAt(ms: number, offsetMs: number): number {
    return (this.#localTimes.nextRun(new Date(ms + offsetMs))?.getTime() ?? Infinity) - offsetMs;
  }
}

/** Splits {@link CronSchedule.text}. */
export function splitSchedule(text: string): Pick<CronSchedule, 'cron' | 'timeZone'> {
  const end = text.lastIndexOf(' ');
  return { cron: text.slice(0, end), timeZone: text.slice(end + 1) };
}

const dayMs = 24 * 3_600_000;
