import { Document, type ScalarTag } from 'yaml';

const oldPatterns = new Document(undefined, { version: '1.1' }).schema.tags.flatMap((tag) => {
  const { test, tag: name } = tag as ScalarTag;
  return test === undefined || name.endsWith(':merge') ? [] : [test];
});

const jsonNumber = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?$/;
const agreed =
  /^(?:~|[Nn]ull|NULL|[Tt]rue|TRUE|[Ff]alse|FALSE|0x[\da-fA-F]+|-?\d*\.\d*|[-+]?\.(?:inf|Inf|INF|nan|NaN|NAN)|)$/;

export function isJsonNumber(text: string): boolean {
  return jsonNumber.test(text);
}

/**
 * Returns whether YAML 1.1 and 1.2 read this text without quotes differently, or as a number that loses its zeros or its plus:
 * `no`, `0644`, `22:22`, `2024-01-01`, `+4930123`.
 */
export function isWord(text: string): boolean {
  if (isJsonNumber(text) || (agreed.test(text) && !/^-?0\d/.test(text))) return false;
  return /^0o[0-7]+$/.test(text) || (/[\d]|^[a-zA-Z]{1,3}$/.test(text) && isTyped(text));
}

/** Returns whether YAML 1.1 reads this text without quotes as something else than text. */
export function isTyped(text: string): boolean {
  return oldPatterns.some((pattern) => pattern.test(text));
}
