import { styleText } from 'node:util';
import type { Io } from '../io.ts';

type Style = 'bold' | 'green' | 'red' | 'yellow';

export type Colors = Readonly<Record<Style, (text: string) => string>>;

/** Colors are disabled if standard output is not a terminal, and by NO_COLOR or TERM=dumb. */
export function colorsOf({ stdout, env }: Io): Colors {
  const isEnabled = (env.NO_COLOR ?? '') === '' && env.TERM !== 'dumb' && stdout.isTTY === true;
  const styler = (style: Style) => (text: string) =>
    isEnabled ? styleText(style, text, { validateStream: false }) : text;
  return {
    bold: styler('bold'),
    green: styler('green'),
    red: styler('red'),
    yellow: styler('yellow'),
  };
}
