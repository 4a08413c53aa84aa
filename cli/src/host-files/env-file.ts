/**
 * Helpers for the files that setup commands write: the "Written by" marker, and an environment file
 * syntax that both systemd and a shell can read.
 */

type SetupCommand = `${'member' | 'reboot'} ${'init' | 'join'}`;

/** Returns the first line that marks a file as written by a setup command. */
export function markerOf(writer: SetupCommand): string {
  return `# Written by "lockstep ${writer}".`;
}

/** Returns the setup command named in a file's "Written by" line, if it has one. */
export function markerIn(text = ''): SetupCommand | undefined {
  return /# Written by "lockstep ((?:member|reboot) (?:init|join))/.exec(text)?.[1] as
    | SetupCommand
    | undefined;
}

export function hasSetupMarker(text: string | undefined): text is string {
  return markerIn(text) !== undefined;
}

/** Returns the lines that are neither empty nor comments. */
export function activeLines(text = ''): string[] {
  return text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => /^[^#]/.test(line));
}

/** A comment or an assignment. A value continues after a backslash and within quotes. */
const statementPattern =
  /^[ \t]*(?:[#;].*|(?:export )?(\w+)=[ \t]*("(?:\\[\s\S]|[^"\\])*"|'[^']*'|(?:\\\n|.)*))/gm;

export function variablesIn(text: string): Record<string, string> {
  const pairs = [...text.replaceAll('\r\n', '\n').matchAll(statementPattern)].flatMap(
    ([, name, value = '']) => (name === undefined ? [] : [[name, unquote(value.trim())]]),
  );
  return Object.fromEntries(pairs);
}

function unquote(value: string): string {
  const [, single, double] = /^(?:'([\s\S]*)'|"([\s\S]*)")$/.exec(value) ?? [];
  if (single !== undefined) return single;
  return double?.replace(/\\(?:\n|([\\"$`]))/g, '$1') ?? value.replaceAll('\\\n', '');
}

export function assignment(name: string, value: string): string {
  const isPlain = /^[\w./:@%+=,-]*$/.test(value);
  return `${name}=${isPlain ? value : `"${value.replace(/[\\"$`]/g, '\\$&')}"`}`;
}

/**
 * Quotes and joins arguments so that systemd splits them correctly when it expands `$NAME` (without
 * braces) in `ExecStart=`.
 */
export function joinWords(words: readonly string[]): string {
  const quoted = (word: string): string => `'${word.replace(/[\\']/g, '\\$&')}'`;
  return words.map((word) => (/^[^\s'"\\]+$/.test(word) ? word : quoted(word))).join(' ');
}

export function splitWords(line: string): string[] {
  const words = line.match(/(?:\\.|'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"|[^\s'"\\])+/g) ?? [];
  return words.map((word) =>
    word.replace(
      /\\(.)|'((?:\\.|[^'\\])*)'|"((?:\\.|[^"\\])*)"/g,
      (_, escaped, single, double) => escaped ?? (single ?? double).replace(/\\(.)/g, '$1'),
    ),
  );
}
