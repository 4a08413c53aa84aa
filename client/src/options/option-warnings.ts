import { nearest } from '../../protocol/index.ts';
import { invalid } from '../errors/errors.ts';
import { warnOnce } from './warnings.ts';

/** Also recognizes a signal from another realm, as in Jest. */
export function isSignal(value: object): boolean {
  return 'throwIfAborted' in value;
}

/** @throws InvalidError for a number, a signal or the like in place of the options. */
export function requireOptionsObject(what: string, options: object, known: object): void {
  if (typeof options === 'object' && !isSignal(options)) return;
  const kind = typeof options === 'object' ? 'signal' : typeof options;
  const names = Object.keys(known).join(', ');
  throw invalid(
    `${what} expected an options object but received a ${kind}; valid options are ${names}`,
  );
}

/**
 * @param hints what to use instead of option names familiar from other stores.
 * @throws InvalidError for an unknown option, or if the options are not an object.
 */
export function checkOptionNames(
  what: string,
  options: object,
  known: object,
  hints: Readonly<Record<string, string>> = {},
): void {
  requireOptionsObject(what, options, known);
  for (const name of Object.keys(options)) {
    if (Object.hasOwn(known, name) || options[name as keyof object] === undefined) continue;
    const names = Object.keys(known);
    const match = nearest(name, names);
    const guess =
      match === undefined ? `valid options are ${names.join(', ')}` : `did you mean ${match}?`;
    const hint = Object.hasOwn(hints, name) ? hints[name] : guess;
    throw invalid(`${what} has no option ${JSON.stringify(name)}; ${hint}`);
  }
}

/** Emits a warning if a TTL in seconds was probably meant in milliseconds. */
export function checkTtl(ttl = 0): void {
  if (ttl === 0 || ttl % 1_000 !== 0) return;
  const length =
    ttl < 3_600 ? `${Math.round(ttl / 60)} minutes` : `${(ttl / 3_600).toFixed(1)} hours`;
  const text = `ttl is ${ttl} seconds (${length}); if you meant ${ttl} milliseconds, use ${ttl / 1_000}`;
  warnOnce('ttl', text, 'LOCKSTEP_TTL_UNIT');
}
