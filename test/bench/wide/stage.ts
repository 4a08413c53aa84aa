/** Times operations on one member of each system, in turns. */
import { median } from '../statistics.ts';
import type { Subject } from './subject.ts';

/** Resolves with the milliseconds that one operation took. */
export type Operation = (subject: Subject) => Promise<number>;

interface Baseline {
  readonly name: string;
  readonly run: Operation;
  /** By default, the baseline is a floor: a simpler operation on the same Lockstep member. */
  readonly isEtcd?: boolean;
}

interface Sampling {
  /** Runs before and after each sample, and isn't timed. */
  readonly before?: (subject: Subject) => Promise<unknown>;
  readonly after?: (subject: Subject) => Promise<unknown>;
}

/** One feature through each interface that has it. */
interface Interfaces {
  readonly go?: Operation;
  readonly v3?: Operation;
  readonly v1?: Operation;
  readonly library?: Operation;
  /** For both CLIs. */
  readonly words?: readonly string[];
  readonly input?: string;
}

export interface WideRow {
  readonly operation: string;
  readonly through: string;
  readonly baseline: string;
  readonly ms: number;
  readonly baselineMs: number;
  readonly releasedMs: number | undefined;
}

/** A turn that takes longer than this is not repeated, and needs no warm-up. */
const longTurnMs = 8_000;

export class Stage {
  readonly rows: WideRow[] = [];
  readonly all: readonly Subject[];
  readonly #runs: number;

  /** @param all this checkout's member first. */
  constructor(all: readonly Subject[], runs: number) {
    this.all = all;
    this.#runs = runs;
  }

  get locksteps(): readonly Subject[] {
    return this.all.filter(({ contender }) => contender.name !== 'etcd');
  }

  /**
   * Compares each interface with the same client on etcd. Its nearest equivalents are `/v3` for
   * `/v1`, the Go client for the library, and etcdctl for the CLI.
   */
  async feature(operation: string, ways: Interfaces, sampling: Sampling = {}): Promise<void> {
    const { go, v3, v1, library, words, input } = ways;
    const cli: Operation | undefined = words && ((subject) => subject.cli(words, input));
    const pairs = [
      ['Go', go, 'etcd', go],
      ['/v3', v3, 'etcd', v3],
      ['/v1', v1, 'etcd /v3', v3],
      ['library', library, 'etcd Go', go],
      ['CLI', cli, 'etcdctl', cli],
    ] as const;
    for (const [through, run, name, onEtcd] of pairs) {
      if (run === undefined || onEtcd === undefined) continue;
      await this.row(operation, through, run, { name, run: onEtcd, isEtcd: true }, sampling);
    }
  }

  async row(
    operation: string,
    through: string,
    run: Operation,
    baseline: Baseline,
    { before, after }: Sampling = {},
  ): Promise<void> {
    const base = this.all.at(baseline.isEtcd ? -1 : 0) as Subject;
    const sides = [
      { subject: base, run: baseline.run, samples: [] as number[] },
      ...this.locksteps.map((subject) => ({ subject, run, samples: [] as number[] })),
    ];
    // Turn 0 is the warm-up. The order alternates, so that no system always runs first.
    for (let turn = 0; turn <= this.#runs; turn++) {
      const startedAt = performance.now();
      for (const side of turn % 2 === 0 ? sides : sides.toReversed()) {
        await before?.(side.subject);
        side.samples.push(await side.run(side.subject));
        await after?.(side.subject);
      }
      if (performance.now() - startedAt > longTurnMs) break;
      if (turn === 0) for (const { samples } of sides) samples.length = 0;
    }
    const [baselineMs = 0, ms = 0, releasedMs] = sides.map(({ samples }) => median(samples));
    this.rows.push({ operation, through, baseline: baseline.name, ms, baselineMs, releasedMs });
    console.error(`${operation}, ${through}: ${ms.toFixed(2)} / ${baselineMs.toFixed(2)} ms`);
  }
}

export function counted(count: number, what: string): string {
  return `${count.toLocaleString('en')} ${what}`;
}
