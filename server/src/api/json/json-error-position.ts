import { closingQuote } from '@lockstep/client/internal/protocol';

const whitespace = /[ \t\n\r]*/y;
const literal = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|(?:true|false|null)\b/y;

type Expected = 'value' | 'name' | 'colon' | 'comma';

/**
 * Returns the position of the first invalid token in malformed JSON, or the length of the text if
 * it ends too early. The errors of `JSON.parse` don't always have a position.
 */
export function jsonErrorPosition(text: string): number {
  const closers: string[] = [];
  let expected: Expected = 'value';
  let mayClose = false;
  for (let at = skip(whitespace, text, 0); at < text.length;) {
    const char = text.charAt(at);
    let end = at + 1;
    if (mayClose && char === closers.at(-1)) {
      closers.pop();
      expected = 'comma';
    } else if (expected === 'comma') {
      if (char !== ',' || closers.length === 0) return at;
      expected = closers.at(-1) === '}' ? 'name' : 'value';
    } else if (expected === 'colon') {
      if (char !== ':') return at;
      expected = 'value';
    } else if (expected === 'value' && (char === '{' || char === '[')) {
      closers.push(char === '{' ? '}' : ']');
      expected = char === '{' ? 'name' : 'value';
    } else {
      end = expected === 'name' || char === '"' ? skipString(text, at) : skip(literal, text, at);
      if (end === at) return at;
      expected = expected === 'name' ? 'colon' : 'comma';
    }
    mayClose = expected === 'comma' || char === '{' || char === '[';
    at = skip(whitespace, text, end);
  }
  return text.length;
}

/** Returns the end of the match at `at`, or `at` if there is none. */
function skip(pattern: RegExp, text: string, at: number): number {
  pattern.lastIndex = at;
  return pattern.test(text) ? pattern.lastIndex : at;
}

/** Returns the end of the string at `at`, or `at` if there is no valid one. */
function skipString(text: string, at: number): number {
  if (text[at] !== '"') return at;
  const end = closingQuote(text, at) + 1;
  try {
    JSON.parse(text.slice(at, end));
    return end;
  } catch {
    return at;
  }
}
