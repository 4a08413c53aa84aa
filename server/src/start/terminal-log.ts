/** The log as a person reads it on a terminal. */

interface LogLine {
  readonly level: string;
  readonly time: string;
  readonly event: string;
  readonly msg: string;
  readonly before?: number;
  readonly err?: unknown;
}

const labels: Readonly<Record<string, string>> = {
  warn: 'warning: ',
  error: 'error: ',
  fatal: 'error: ',
};

/** Returns the local time and the sentence of a line of JSON, or undefined if the event is no news for a person. */
export function sentenceOf(line: string): string | undefined {
  const { level, time, event, msg, before, err }: LogLine = JSON.parse(line);
  if (event === 'cluster_version_raised' && before === 1) return undefined;
  const clock = new Date(time).toTimeString().slice(0, 'hh:mm:ss'.length);
  const cause = err === undefined ? '' : `\n${Object(err).stack ?? JSON.stringify(err)}`;
  return `${clock} ${labels[level] ?? ''}${printable(`${msg}${cause}`)}\n`;
}

/** Sentences quote other members and clients, which must neither control the terminal nor imitate a line of the log. */
function printable(text: string): string {
  return text.replace(/\p{Cc}/gu, (character) => (character === '\n' ? '\n  ' : '\ufffd'));
}
