import pc from 'picocolors';
import type { Io } from '../io.ts';

export type Colors = ReturnType<typeof pc.createColors>;

/** Colors are disabled if standard output is not a terminal, and by NO_COLOR or TERM=dumb. */
export function colorsOf({ stdout, env }: Io): Colors {
  const isEnabled = (env.NO_COLOR ?? '') === '' && env.TERM !== 'dumb';
  return pc.createColors(isEnabled && stdout.isTTY === true);
}
