import { DocumentError } from '@lockstep/config/internal';
import { shortList } from '../printable.ts';
import { commentsNote, type ParsedDocument } from './formats.ts';

const assignment = /^\s*(?:export\s+)?([A-Za-z_][\w.-]*)\s*=[ \t]*/;

/**
 * Parses a `.env` file as Node does, but rejects lines that Node would silently skip, or would
 * truncate at a "#" that a shell keeps.
 * @throws DocumentError
 */
export function readEnv(text: string): ParsedDocument {
  const variables = new Map<string, string>();
  const lines = text.split(/\r\n?|\n/);
  const doubtful: string[] = [];
  const withLineBreaks: string[] = [];
  let hasComments = false;
  for (let at = 0; at < lines.length; at++) {
    const line = lines[at] ?? '';
    hasComments ||= /^\s*#/.test(line);
    if (/^\s*(?:#|$)/.test(line)) continue;
    const first = at + 1;
    const fail = (why: string): DocumentError => new DocumentError(`line ${first}: ${why}`);
    const [before, name] = assignment.exec(line) ?? [];
    if (before === undefined || name === undefined) {
      throw fail('expected NAME=value, or a comment starting with "#"');
    }
    let rest = line.slice(before.length);
    const quote = /^["'`]/.exec(rest)?.[0];
    let value: string;
    if (quote === undefined) {
      if (/^[^#]*[^\s#]#/.test(line.slice(before.length - 1)))
        throw fail('quote this value, because shells and Node interpret its "#" differently');
      value = trimTrailingBlanks(rest.replace(/#.*/s, ''));
    } else {
      const parts = [rest.slice(1)];
      while (!parts.at(-1)?.includes(quote) && ++at < lines.length) parts.push(lines[at] ?? '');
      rest = parts.join('\n');
      const end = rest.indexOf(quote);
      if (end < 0) throw fail(`the value has no closing ${quote}`);
      if (!/^\s*(?:#.*)?$/.test(rest.slice(end + 1))) {
        throw fail(
          `unexpected text after the closing ${quote}; if the value contains ${quote}, use a different kind of quote`,
        );
      }
      value = rest.slice(0, end);
    }
    const stored = quote === '"' ? value.replaceAll('\\n', '\n') : value;
    if (stored !== value) withLineBreaks.push(`${name} (line ${first})`);
    if (shellSyntax[quote ?? '']?.test(stored)) doubtful.push(`${name} (line ${first})`);
    variables.set(name, JSON.stringify(stored));
  }
  const warning = `these values are stored literally, although a shell would expand or execute parts of them, such as variable references: ${shortList(doubtful, ', ')}`;
  const lineBreakNote = `"\\n" between double quotes is stored as a line break, as Node reads it; to keep the backslash, use single quotes: ${shortList(withLineBreaks, ', ')}`;
  return {
    value: variables,
    notes: [
      ...(doubtful.length > 0 ? [warning] : []),
      ...(withLineBreaks.length > 0 ? [lineBreakNote] : []),
      ...(hasComments ? [commentsNote] : []),
    ],
  };
}

/** The syntax that a shell interprets, for each quoting style. */
const shellSyntax: Readonly<Record<string, RegExp>> = {
  '': /[\s$`\\'"|&;<>()]|(?:^|:)~/,
  '"': /[$`\\]/,
  '`': /^/,
};

function trimTrailingBlanks(text: string): string {
  let end = text.length;
  while (text[end - 1] === ' ' || text[end - 1] === '\t') end--;
  return text.slice(0, end);
}

/**
 * Variables that a shell computes, protects or acts on, and those that make programs load code.
 * bash even evaluates values assigned to numeric variables such as `RANDOM`.
 */
const shellVariables =
  /^(?:_|PATH|CDPATH|FPATH|IFS|PS[0-4]|PROMPT_COMMAND|SHELLOPTS|GLOBIGNORE|S?RANDOM|OPTIND|HISTCMD|MAILCHECK|SECONDS|LINENO|EPOCH(?:SECONDS|REALTIME)|E?UID|PPID|GROUPS|FUNCNAME|DIRSTACK|PIPESTATUS|BASH(?:OPTS|PID|_\w+)?|(?:LD_(?:PRELOAD|AUDIT|LIBRARY_PATH)|DYLD_\w+)|GCONV_PATH)$/;

/** Variables that make Node, Python, Perl, Ruby or Java load code. */
const runtimeVariables =
  /^(?:NODE_(?:OPTIONS|PATH)|PYTHON(?:PATH|HOME|STARTUP)|PERL(?:5OPT|5?LIB|5DB)|RUBY(?:OPT|LIB)|(?:JAVA_TOOL|JDK_JAVA|_JAVA)_OPTIONS)$/;

export function isUnsafeVariable(variable: string): boolean {
  return shellVariables.test(variable) || runtimeVariables.test(variable);
}

export function toEnvName(name: string): string {
  return name.toUpperCase().replace(/[^A-Z0-9_]/g, '_');
}
