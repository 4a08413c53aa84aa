import { jsonRefusal, quote, RequestError } from '@lockstep/client/internal/protocol';
import { jsonErrorPosition } from './json-error-position.ts';

/**
 * Parses the JSON of a request.
 * @throws RequestError `parse_error`, with the position of the error, also for a text that is too
 * complex.
 */
export function parseJson(text: string): unknown {
  const refusal = jsonRefusal(text);
  if (refusal !== undefined)
    throw new RequestError('parse_error', `the JSON is too complex: ${refusal}`);
  try {
    return JSON.parse(text);
  } catch {
    throw syntaxError(text, jsonErrorPosition(text));
  }
}

function syntaxError(text: string, at: number): RequestError {
  const what = at < text.length ? 'unexpected or invalid token' : 'unexpected end of input';
  const near = at < text.length ? `, near ${quote(text.slice(Math.max(0, at - 10), at + 10))}` : '';
  return new RequestError('parse_error', `invalid JSON: ${what} at position ${at}${near}`);
}
