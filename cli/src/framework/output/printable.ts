import { shellQuoted } from '@lockstep/client/internal/base';
import { printableText } from '@lockstep/editing/printable';

export { goQuoted, printable, printableText, textOf } from '@lockstep/editing/printable';

/** Quotes an operand for a shell, if it needs quotes. */
export function shellWord(text: string): string {
  return shellQuoted(printableText(text));
}
