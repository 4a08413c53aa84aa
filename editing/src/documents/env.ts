import { DocumentError } from './document.ts';

const assignment = /^\s*(?:export\s+)?([A-Za-z_][\w.-]*)\s*=[^\S\n]*/;

/**
 * Reads the variables of a `.env` file as Node does. Node passes over what it does not understand, and cuts a value at "#"
 * where a shell does not, so that such lines are refused.
 * @throws DocumentError
 */
export function readEnv(text: string): ReadonlyMap<string, string> {
  const variables = new Map<string, string>();
  const lines = text.split(/\r\n?|\n/);
  for (let at = 0; at < lines.length; at++) {
    let statement = lines[at] ?? '';
    if (/^\s*(?:#|$)/.test(statement)) continue;
    const fail = (why: string): DocumentError => new DocumentError(`line ${first}: ${why}`);
    const first = at + 1;
    const [before, name] = assignment.exec(statement) ?? [];
    if (before === undefined || name === undefined) {
      throw fail('this is no variable; write NAME=value, or "#" before a comment');
    }
    const quote = /^["'`]/.exec(statement.slice(before.length))?.[0];
    if (quote === undefined) {
      if (/\S#/.test(statement.slice(before.length))) {
        throw fail('put quotes around the value: a shell and Node read its "#" differently');
      }
    } else {
      const isOpen = (): boolean => statement.indexOf(quote, before.length + 1) < 0;
      while (isOpen() && ++at < lines.length) statement += `\n${lines[at]}`;
      if (isOpen()) throw fail(`the value has no closing ${quote}`);
      const rest = statement.slice(statement.indexOf(quote, before.length + 1) + 1);
      if (!/^\s*(?:#.*)?$/.test(rest)) {
        throw fail(
          `text follows the closing ${quote}; use other quotes for a value that contains ${quote}`,
        );
      }
    }
    variables.set(name, valueIn(statement.slice(before.length), quote));
  }
  return variables;
}

/** @param text what follows the "=", with a comment at its end. */
function valueIn(text: string, quote: string | undefined): string {
  if (quote === undefined) return text.replace(/#.*/s, '').replace(/[ \t]+$/, '');
  const value = text.slice(1, text.indexOf(quote, 1));
  return quote === '"' ? value.replaceAll('\\n', '\n') : value;
}
