import type { Io } from '../io.ts';

const rowsDefault = 24;

/**
 * Redraws text on the alternate screen of a terminal. `close` prints the last frame on the normal
 * screen.
 */
export class Screen {
  readonly #io: Io;
  #last: readonly string[] | undefined;

  constructor(io: Io) {
    this.#io = io;
  }

  draw(lines: readonly string[]): void {
    const { stdout } = this.#io;
    // Drop the frame if the terminal is slow.
    if (stdout.writableNeedDrain) return;
    const begin = this.#last === undefined ? '\x1b[?1049h\x1b[?25l' : '';
    this.#last = lines;
    const { rows = rowsDefault, columns = 80 } = stdout;
    const fits = lines.length < rows;
    const shown = fits ? lines : lines.slice(0, Math.max(rows - 2, 1));
    const rest = fits ? [] : [`… and ${lines.length - shown.length} more lines`];
    const text = [...shown, ...rest].map((line) => `${truncate(line, columns)}\x1b[K`).join('\r\n');
    stdout.write(`${begin}\x1b[H${text}\x1b[J`);
  }

  close(): void {
    if (this.#last === undefined) return;
    this.#io.stdout.write(`\x1b[?25h\x1b[?1049l${this.#last.join('\n')}\n`);
  }
}

/** Truncates a line to `columns` characters, not counting color codes. */
function truncate(line: string, columns: number): string {
  let remaining = columns;
  let text = '';
  for (const [part, color] of line.matchAll(partPattern)) {
    if (color !== undefined) text += part;
    else if (remaining > 1 || (remaining === 1 && text.length + part.length === line.length)) {
      text += part;
      remaining--;
    } else if (remaining === 1) {
      text += '…';
      remaining = 0;
    }
  }
  return text;
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: color codes begin with ESC.
const partPattern = /(\x1b\[[\d;]*m)|[\s\S]/gu;
