/** Holders in real processes, and a file that shows from outside whether their work overlaps. */
import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  Program,
  type ProgramOptions,
  temporaryDirectory,
  until,
} from '../../support/processes/processes.ts';

/** Outlasts every test, so that a lock that passes on has not expired. */
export const longTtl = 3_600;

/** Works in a shell, until the end of the test removes the file. */
export const shellWork = 'while [ -e "$WITNESS" ]; do echo first >> "$WITNESS"; sleep 0.02; done';

/** Returns a program for the built packages. Its `work` continues for a while after the signal. */
export function nodeHolder(body: string): readonly string[] {
  const source = `
    import { appendFileSync } from 'node:fs';
    import { setTimeout as sleep } from 'node:timers/promises';
    import { Client, closeOnSignals, Session } from '@lockstep/client';
    import { Election } from '@lockstep/election';
    import { Mutex } from '@lockstep/locks';
    const { NAME: name, LOCKSTEP_ENDPOINTS: endpoints } = process.env;
    const lease = { ttl: ${longTtl}, releaseOnDeath: true };
    async function work({ signal }) {
      for (let left = 5; left > 0; left -= signal.aborted ? 1 : 0) {
        appendFileSync(process.env.WITNESS, 'first\\n');
        await sleep(20);
      }
    }
    ${body}`;
  return ['--input-type=module', '--eval', source];
}

export class Witness {
  readonly holder: Program;
  readonly #file = join(temporaryDirectory(), 'witness');

  /** Starts the first holder in a process group of its own. */
  constructor(words: readonly string[], options: ProgramOptions) {
    writeFileSync(this.#file, '');
    this.holder = new Program(words, {
      directory: import.meta.dirname,
      ...options,
      executable: 'setsid',
      variables: { ...options.variables, WITNESS: this.#file },
    });
  }

  /** Resolves when the first holder has taken this many further steps. */
  async seesWork(steps = 1): Promise<void> {
    const wanted = this.#lines().length + steps;
    await until('the holder works', () => this.#lines().length >= wanted, this.#describe);
  }

  /** The work of the next holder. */
  readonly next = (): void => appendFileSync(this.#file, 'next\n');

  /**
   * Resolves when the next holder has run, and all processes of the first have closed their output.
   */
  async seesHandOver(): Promise<void> {
    await until('the next holder runs', () => this.#lines().includes('next'), this.#describe);
    await this.holder.ended();
    const lines = this.#lines();
    assert.deepEqual(lines.slice(lines.indexOf('next')), ['next'], 'no overlap');
  }

  get #describe(): { describe(): string } {
    return { describe: () => this.holder.describe() };
  }

  #lines(): string[] {
    return readFileSync(this.#file, 'utf8').split('\n').slice(0, -1);
  }
}
