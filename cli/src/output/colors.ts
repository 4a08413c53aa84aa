import pc from 'picocolors';
import type { Io } from '../framework/io.ts';

export type Colours = ReturnType<typeof pc.createColors>;

/** Colours are disabled if standard output is not a terminal, and by NO_COLOR or TERM=dumb. */
export function coloursOf({ stdout, env }: Io): Colours {
  const isEnabled = (env.NO_COLOR ?? '') === '' && env.TERM !== 'dumb';
  return pc.createColors(isEnabled && stdout.isTTY === true);
}
