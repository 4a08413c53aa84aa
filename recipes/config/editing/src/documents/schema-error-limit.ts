/**
 * Caps the errors that a validator collects. Ajv keeps either one or all, and an invalid 1 MB value
 * can produce millions.
 */

export const problemsMax = 1_000;

/**
 * Matches a string literal in Ajv's generated code, where all text from the schema appears as JSON
 * strings.
 */
const textLiteral = /("(?:[^"\\]|\\.)*")/;
const refErrorsPattern =
  /vErrors = vErrors === null \? ([\w.$]+) : vErrors\.concat\(\1\);errors = vErrors\.length;/g;

/**
 * Returns the code of a validator that keeps only its first errors in `vErrors`. The counter
 * `errors`, which decides whether a value is valid, still rises with each error.
 */
export function withBoundedErrors(code: string): string {
  return code
    .split(textLiteral)
    .map((part) => (part.startsWith('"') ? escapeAsterisks(part) : boundErrors(part)))
    .join('');
}

/**
 * Ajv copies `$id` into a comment in the generated code, and an unescaped asterisk could end that
 * comment.
 */
function escapeAsterisks(literal: string): string {
  return literal.replaceAll('*', '\\x2a');
}

function boundErrors(code: string): string {
  return code
    .replaceAll('vErrors.push(', `vErrors.length < ${problemsMax} && vErrors.push(`)
    .replace(/vErrors\.length = (\w+);/g, 'vErrors.length = Math.min(vErrors.length, $1);')
    .replace(
      refErrorsPattern,
      `errors += $1.length;vErrors ??= [];vErrors.push(...$1.slice(0, ${problemsMax} - vErrors.length));`,
    );
}
