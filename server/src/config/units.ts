/** Parses numbers with units, as people and other tools write them. */

import { parseDuration } from '@lockstep/client/internal/base';

/**
 * Parses an etcd-style duration such as `1h30m` (days are not supported). Returns undefined if it
 * is invalid.
 */
export function durationMs(text: string): number | undefined {
  const ms = parseDuration(text);
  return ms === undefined || text.includes('d') ? undefined : Math.round(ms);
}

/** Parses a size, such as `1GiB`, `512Mi` or `2GB`. Returns undefined if it is invalid. */
export function sizeBytes(text: string): number | undefined {
  const [, number, prefix = '', binary] = /^(\d+(?:\.\d+)?) ?([KMGT])(iB?|B)$/i.exec(text) ?? [];
  if (number === undefined) return undefined;
  const base = binary?.toLowerCase().startsWith('i') ? 1024 : 1000;
  return Math.round(Number(number) * base ** ('KMGT'.indexOf(prefix.toUpperCase()) + 1));
}

/** Parses a number as in YAML: decimal, hexadecimal or octal, with an optional exponent. */
export function plainNumber(text: string): number | undefined {
  const isNumber = /^(\d+(\.\d*)?(e\+?\d+)?|0x[\da-f]+|0o[0-7]+)$/i.test(text);
  return isNumber ? Number(text) : undefined;
}

/** Parses a boolean as Go's `strconv.ParseBool`, and `yes`, `no`, `on` and `off`, in any case. */
export function booleanOf(text: string): boolean | undefined {
  const word = text.trim().toLowerCase();
  if (['true', 't', '1', 'yes', 'y', 'on'].includes(word)) return true;
  return ['false', 'f', '0', 'no', 'n', 'off'].includes(word) ? false : undefined;
}
