import { monotonicMs } from '../../../support/processes/processes.ts';

interface Span {
  readonly what: string;
  readonly from: number;
  to: number;
}

/** What happened during a run, in milliseconds of {@link monotonicMs}. */
export class Timeline {
  readonly #begin = monotonicMs();
  readonly #spans: Span[] = [];
  readonly #print: (line: string) => void;

  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  async during<Result>(what: string, work: () => Promise<Result>): Promise<Result> {
    const span: Span = { what, from: monotonicMs(), to: Number.POSITIVE_INFINITY };
    this.#spans.push(span);
    this.#print(`${this.seconds(span.from).padStart(6)} s  ${what}`);
    try {
      return await work();
    } finally {
      span.to = monotonicMs();
    }
  }

  /** Adds something that is over. */
  add(what: string, from: number, to: number): void {
    this.#spans.push({ what, from, to });
  }

  /** Returns what happened in a period, with the seconds since the start. */
  describe(from: number, to: number): string {
    const overlapping = this.#spans.filter((span) => span.from < to && span.to > from);
    const described = overlapping.map((span) => {
      const end = Number.isFinite(span.to) ? this.seconds(span.to) : 'now';
      return `${span.what} (${this.seconds(span.from)} to ${end} s)`;
    });
    return described.join('; ') || 'no fault';
  }

  seconds(at: number): string {
    return ((at - this.#begin) / 1_000).toFixed(1);
  }
}
