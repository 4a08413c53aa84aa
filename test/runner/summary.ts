import type { Report, Trace } from './job.ts';
import type { FileResult } from './tally.ts';

export interface SummaryOptions {
  /** Whether a skipped test is a failure. CI installs every tool that a test needs. */
  readonly ci: boolean;
  readonly print: (line: string) => void;
}

export class Summary implements Report {
  #passed = 0;
  #failed = 0;
  #skipped = 0;
  readonly #failures: string[] = [];
  readonly #ci: boolean;
  readonly #print: (line: string) => void;

  constructor(options: SummaryOptions) {
    this.#ci = options.ci;
    this.#print = options.print;
  }

  get failed(): number {
    return this.#failed;
  }

  /** Reports a failure outside of the tests, for example of the build or the linter. */
  addFault(what: string, why: string): void {
    this.#failed++;
    this.#failures.push(what);
    this.#print(`FAIL  ${what}`);
    this.#print(indent(why));
  }

  addStep(what: string, ms: number): void {
    this.#print(`ok    ${what}, ${seconds(ms)}`);
  }

  addFile(result: FileResult, { cpuMs, output }: Trace): void {
    const failures = [...result.failures];
    this.#passed += result.passed;
    if (this.#ci) failures.push(...result.skipped.map(notInCi));
    else this.#skipped += result.skipped.length;
    const state = failures.length > 0 ? 'FAIL' : result.stopped ? 'part' : 'ok  ';
    const times = `${seconds(result.ms)}, CPU ${seconds(cpuMs)}`;
    this.#print(`${state}  ${result.file}  ${count(result.passed, 'test')}, ${times}`);
    for (const { what, why } of failures) {
      this.#failed++;
      this.#failures.push(`${result.file}: ${what}`);
      this.#print(indent(`${what}\n${indent(why)}`));
    }
    if (!this.#ci) for (const name of result.skipped) this.#print(indent(`skipped: ${name}`));
    if (result.failures.length > 0 && output.trim() !== '') {
      this.#print(indent(`output:\n${output.trimEnd()}`));
    }
  }

  /** Ends a run in which there was nothing to test, which is no failure. */
  endWithoutTests(): number {
    this.#print('\n0 passed, 0 failed');
    return 0;
  }

  /** Prints the failures, the notes and the totals, and returns the exit code. */
  end(notes: readonly string[] = []): number {
    if (this.#passed === 0 && this.#failed === 0) this.addFault('no tests', 'no test ran');
    if (this.#failures.length > 0) {
      this.#print('\nfailed:');
      for (const failure of this.#failures) this.#print(indent(failure));
    }
    if (this.#skipped > 0) this.#print(`\n${count(this.#skipped, 'test')} skipped`);
    if (notes.length > 0) this.#print(`\n${notes.join('\n')}`);
    this.#print(`\n${this.#passed} passed, ${this.#failed} failed`);
    return this.#failed === 0 ? 0 : 1;
  }
}

function notInCi(name: string) {
  return {
    what: name,
    why: 'skipped, which is a failure in CI: .ci/run must install what the test needs',
  };
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

export function count(number: number, what: string): string {
  return `${number} ${what}${number === 1 ? '' : 's'}`;
}

function indent(text: string): string {
  return text.replace(/^(?=.)/gm, '      ');
}
