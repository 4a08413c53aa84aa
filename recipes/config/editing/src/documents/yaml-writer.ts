import { isJsonObject } from '@lockstep/client/internal';
import { type DocumentValue, isTextInOldYaml, Word } from '@lockstep/config/internal';
import { Document, Pair, Scalar, type ScalarTag, YAMLMap, YAMLSeq } from 'yaml';

/** Characters that YAML forbids or treats as line breaks. The library doesn't escape them. */
const unsafeCharacters = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g;

/** Text that is written verbatim, so that numbers keep all their digits. */
class RawScalar {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

const rawScalarTag: ScalarTag = {
  tag: '!written',
  default: true,
  identify: (value) => value instanceof RawScalar,
  resolve: (text) => new RawScalar(text),
  stringify: ({ value }) => (value as RawScalar).text,
};

/** @param plainNames names to leave unquoted, even though they then don't parse as strings. */
export function formatYaml(value: DocumentValue, plainNames: readonly string[] = []): string {
  // Many programs still read YAML 1.1, in which "yes" and "22:22" are not strings.
  const document = new Document(undefined, { compat: 'yaml-1.1', customTags: [rawScalarTag] });
  const plain = new Set(plainNames);
  const nodeOf = (one: DocumentValue): Scalar | YAMLMap | YAMLSeq => {
    if (one instanceof Word) return rawScalar(one.text);
    if (typeof one === 'string' && one.startsWith('"')) return textNode(JSON.parse(one));
    if (typeof one === 'string') return rawScalar(isTextInOldYaml(one) ? `!!float ${one}` : one);
    if (!isJsonObject(one)) return Object.assign(new YAMLSeq(), { items: one.map(nodeOf) });
    const nameOf = (name: string): Scalar => (plain.has(name) ? rawScalar(name) : textNode(name));
    const items = [...one].map(([name, item]) => new Pair(nameOf(name), nodeOf(item)));
    return Object.assign(new YAMLMap(), { items });
  };
  document.contents = nodeOf(value);
  return document.toString({ lineWidth: 0 });
}

function rawScalar(text: string): Scalar {
  return new Scalar(new RawScalar(text));
}

/** Text that the library writes without quotes, although some readers need them. */
const ambiguousStrings = [
  /^(?:=|<<)$|\t|^\s*\n|\n +$/,
  // Ruby parses symbols, numbers with commas, and these words (case-insensitively) as non-strings.
  /^:|^[-+]?\d[\d,_]*(?:\.[\d_]*)?(?:e[-+]?\d+)?$|^(?:yes|no|on|off|true|false|null|[-+]?\.(?:inf|nan))$/i,
  // Go also accepts uppercase number prefixes.
  /^[-+]?0[xob][-+\da-f_,]+$/i,
];

/** Go drops all underscores before it reads a number. */
function isNumberInGo(text: string): boolean {
  const number = /^[-+]?(?:0[xob][\da-f]+|(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?)$/i;
  return /^[-+\d].*_/.test(text) && number.test(text.replaceAll('_', ''));
}

function textNode(text: string): Scalar {
  const needsQuotes =
    text.search(unsafeCharacters) >= 0 ||
    isNumberInGo(text) ||
    ambiguousStrings.some((pattern) => pattern.test(text));
  return needsQuotes ? rawScalar(quoteYamlString(text)) : new Scalar(text);
}

/** Double-quotes a string. A JSON string is valid YAML once a few more characters are escaped. */
export function quoteYamlString(text: string): string {
  return JSON.stringify(text).replace(
    unsafeCharacters,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
