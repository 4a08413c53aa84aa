import { utcTime } from '@lockstep/reboot-coordinator/internal/description';
import { type Context, formatAnswer, printableText } from '../framework/index.ts';

export function printEvent(context: Context, event: string): void {
  const at = Date.now();
  const line = `${utcTime(at)}  ${printableText(event)}\n`;
  context.io.stdout.write(formatAnswer(context, { json: { at, event }, text: line }));
}
