import { fstatSync, write } from 'node:fs';
import { promisify } from 'node:util';
import { type Io, printableText, type StopSignal } from '../../framework/index.ts';
import { onHangUp } from '../../framework/sighup.ts';

/** A closed pipe counts as the signal that would end most other programs. */
export type Interruption = StopSignal | 'SIGPIPE';

/** The person or program that started a run: gets its progress, and may cancel it. */
export class Requester implements Disposable {
  interruption: Interruption | undefined;
  readonly #releases: readonly (() => void)[];

  constructor(io: Io) {
    const interrupt = (signal: StopSignal): void => {
      this.interruption ??= signal;
    };
    this.#releases = [io.onStop(interrupt), onHangUp(io, () => interrupt('SIGHUP'))];
  }

  /**
   * Prints a line, and notices if nobody can read it anymore. Without a terminal, that is the only
   * sign that an SSH client or a CI job has gone.
   */
  async tell(line: string): Promise<void> {
    try {
      await promisify(write)(2, `lockstep: ${printableText(line)}\n`);
    } catch (error) {
      if (isClosed(error as NodeJS.ErrnoException)) this.interruption ??= 'SIGPIPE';
    }
  }

  [Symbol.dispose](): void {
    for (const release of this.#releases) release();
  }
}

/** A log file on a full or failing disk doesn't cancel anything. */
function isClosed({ code }: NodeJS.ErrnoException): boolean {
  return code === 'EPIPE' || code === 'ECONNRESET' || (code === 'EIO' && !fstatSync(2).isFile());
}
