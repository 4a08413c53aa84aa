import { nearest } from '@lockstep/client/protocol';
import { shared } from './connection/shared-node.ts';
import { isObject } from './errors.ts';
import type { ClientOptions } from './options.ts';

const warned = shared('warnings', () => new Set<string>());

/** Emits one process warning for each unknown option, or for options that are no object. */
export function checkOptionNames(
  what: string,
  options: object,
  known: Readonly<Record<string, true>>,
): void {
  if (typeof options !== 'object') {
    const names = Object.keys(known).join(', ');
    const text = `${what} ignores a ${typeof options} in the place of its options; pass an object with ${names}`;
    warnOnce(what, text);
    return;
  }
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || Object.hasOwn(known, name)) continue;
    const names = Object.keys(known);
    const match = nearest(name, names);
    const hint = match === undefined ? `it has ${names.join(', ')}` : `did you mean ${match}?`;
    warnOnce(`${what} ${name}`, `${what} has no option ${JSON.stringify(name)}; ${hint}`);
  }
}

/** Emits a process warning if a TTL in seconds was probably meant in milliseconds. */
export function checkTtl(ttl = 0): void {
  if (ttl < 3_600 || ttl % 1_000 !== 0) return;
  const hours = (ttl / 3_600).toFixed(1);
  const text = `ttl is ${ttl} seconds (${hours} hours); for ${ttl} milliseconds, write ${ttl / 1_000}`;
  warnOnce('ttl', text);
}

/** Calls `onLoginIgnored` if the error of a login says that authentication is not enabled. */
export function reportIgnoredLogin({ onLoginIgnored }: ClientOptions, error: unknown): void {
  const code = isObject(error) && isObject(error.data) ? error.data.code : undefined;
  if (code === 'auth_not_enabled') onLoginIgnored?.();
}

function warnOnce(id: string, text: string): void {
  if (warned.has(id)) return;
  warned.add(id);
  process.emitWarning(text);
}
