const codes = { red: 31, green: 32, yellow: 33, blue: 34, dim: 2, bold: 1 } as const;
/**
 * The minimum width for the live view. In a narrower terminal, lines would wrap and could not be
 * erased completely.
 */
const columnsMin = 64;
export type Paint = keyof typeof codes;

/** Writes lines to the output. On a terminal, also redraws a live view below them. */
export class Terminal {
  /** Whether the live view is drawn, which requires a terminal that is wide enough. */
  readonly isLive: boolean;
  readonly #out: NodeJS.WriteStream;
  #view: readonly string[] = [];

  constructor(out: NodeJS.WriteStream) {
    this.#out = out;
    this.isLive = out.isTTY && out.columns >= columnsMin && process.env.TERM !== 'dumb';
  }

  /** Writes a line above the live view. */
  say(line: string): void {
    this.#erase();
    this.#out.write(`${line}\n`);
    this.#write();
  }

  draw(view: readonly string[]): void {
    if (!this.isLive) return;
    this.#erase();
    this.#view = view;
    this.#write();
  }

  clear(): void {
    this.#erase();
    this.#view = [];
  }

  paint(text: string, paint: Paint): string {
    if (!this.isLive || process.env.NO_COLOR) return text;
    return `\u001b[${codes[paint]}m${text}\u001b[0m`;
  }

  #erase(): void {
    if (this.#view.length > 0) this.#out.write(`\u001b[${this.#view.length}A\u001b[J`);
  }

  #write(): void {
    if (this.#view.length > 0) this.#out.write(`${this.#view.join('\n')}\n`);
  }
}
