import type { Io } from './io.ts';

/** Asks a question on a terminal. Returns whether the answer is yes. */
export async function askYesNo({ stdin, stderr }: Io, question: string): Promise<boolean> {
  stderr.write(`${question} [y/N] `);
  let text = '';
  for await (const chunk of stdin) {
    text += String(chunk);
    if (text.includes('\n')) return /^\s*y(es)?\s*$/i.test(text.split('\n', 1)[0] ?? '');
  }
  // After Ctrl-D, the cursor is still on the prompt's line.
  stderr.write('\n');
  return false;
}
