/** The unquoted scalars that YAML 1.1 and 1.2 parse differently. */

/** Patterns for the implicit scalar types in YAML 1.1 that YAML 1.2 doesn't share. */
const yaml11Patterns = [
  /^(?:[yYnN]|[Yy]es|YES|[Nn]o|NO|[Oo]n|ON|[Oo]ff|OFF)$/,
  /^[-+]?(?:0b[01_]+|0x[\da-fA-F_]+)$/,
  /^[-+]?(?:\d[\d_]*)?(?:\.[\d_]*)?(?:[eE][-+]?\d+)?$/,
  /^[-+]?\d[\d_]*(?::[0-5]?\d)+(?:\.[\d_]*)?$/,
  /^\d{4}-\d\d?-\d\d?(?:(?:[tT]|[ \t]+)\d\d?:\d\d?:\d\d?(?:\.\d+)?(?:[ \t]*(?:Z|[-+][012]?\d(?::\d\d)?))?)?$/,
];

export function isJsonNumber(text: string): boolean {
  return /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?$/.test(text);
}

/**
 * Returns true for a short Git hash such as `1234e56`, which is a number in JSON and in YAML 1.2.
 */
function isLikeHash(text: string): boolean {
  return text.length >= 7 && /^\d+e\d+$/.test(text);
}

/**
 * Returns true for a JSON number such as `1e-05` that is a string in YAML 1.1, where an exponent
 * needs a sign and a decimal point.
 */
export function isTextInOldYaml(json: string): boolean {
  return isJsonNumber(json) && /e/i.test(json) && !/\.\d+e[-+]/i.test(json);
}

/**
 * Returns true for an ambiguous YAML scalar that becomes a JSON number, such as `1e-05`. All other
 * ambiguous scalars become strings.
 */
export function isNumberWord(text: string): boolean {
  return isTextInOldYaml(text) && !isLikeHash(text);
}

/**
 * Returns whether YAML 1.1 and 1.2 parse this unquoted text differently, or as a number that loses
 * its zeros or plus sign: `no`, `0644`, `22:22`, `2024-01-01`, `+4930123`.
 */
export function isWord(text: string): boolean {
  if (isLikeHash(text) || /^0o[0-7]+$/.test(text)) return true;
  if (isJsonNumber(text) || /^(?:0x[\da-fA-F]+|(?!-?0\d)-?\d*\.\d*|[-+]?\.?)$/.test(text))
    return false;
  return /[\da-zA-Z]/.test(text) && yaml11Patterns.some((pattern) => pattern.test(text));
}
