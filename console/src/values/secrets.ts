/** Finds what looks like a secret. This keeps secrets off a shared screen; it is no protection against the user. */
import { type ByteString, bytesFromText, textFromBytes } from '@lockstep/client/protocol';

/** Has the same length for every secret. */
export const dots = '••••••••';

const word = `(?:pass(?:w(?:or)?d|phrase)|(?<!by|com|sur|over|under|multi)pass|(?<![a-z])pwd?|secret|token|credential|(?:api|access|private|secret|signing|encryption|license|master)[-_. ]?key)s?`;
/** `token` is a secret, and `token-ttl` is not. All keys of a folder `secrets` are. */
const secretName = new RegExp(
  String.raw`${word}(?:[-_.]?(?:\d+|hash|base64|base|value|copy|old|new|bak|backup)){0,3}$|(?:^|/)(?:secrets?|credentials|passwords|tokens)/|\.key$`,
  'i',
);
const harmless = /^(?:true|false|on|off|null|""|''|)$/;

const string = String.raw`"(?:[^"\\]|\\.)*"`;

/** Matches an object or array of JSON with up to this many levels. */
function nested(levels: number): string {
  const inner = levels === 1 ? '' : `|${nested(levels - 1)}`;
  return String.raw`[[{](?:${string}|[^"[\]{}]${inner})*[\]}]`;
}

/** The first group of each pattern stays visible. */
const patterns = [
  /(-----BEGIN [A-Z ]{0,20}PRIVATE KEY[A-Z ]{0,10}-----)[\s\S]+?(?=-----END|$)/g,
  // The password in a URL.
  /(:\/\/[^\s:/@"]{0,200}:)(?!\d+\/)[^\s"]{1,500}(?=@)/g,
  // A field of JSON.
  new RegExp(String.raw`(${word}"\s{0,9}:\s{0,9}")(?:[^"\\]|\\.)+`, 'gi'),
  new RegExp(String.raw`(${word}"\s{0,9}:\s{0,9})(?:\d+|${nested(5)})`, 'gi'),
  // A field of JSON inside a string of JSON.
  new RegExp(String.raw`(${word}\\"\s{0,9}:\s{0,9}\\")(?:[^"\\]|\\[^"])+`, 'gi'),
  // A value that follows its name, as in Kubernetes environment variables.
  new RegExp(String.raw`(${word}",\s{0,40}"value"\s{0,9}:\s{0,9}")(?:[^"\\]|\\.)+`, 'gi'),
  new RegExp(String.raw`(name: ["']?[\w.-]{0,80}${word}["']?\r?\n {0,40}value: )\S.*`, 'gi'),
  // A section or a list of YAML.
  new RegExp(
    String.raw`^(( {0,40})[\w.-]{0,80}${word}:(?: {1,40}#.*)?)(?:(?:\r?\n){1,9}(?:\2[ -]| {0,40}#).*)+`,
    'gim',
  ),
  // A block or a line of YAML, a line of .env, or a part of a connection string.
  new RegExp(
    String.raw`^(( {0,40})[\w.-]{0,80}${word}: [|>][-+]?)(?: {1,40}#.*)?(?:(?:\r?\n){1,9}\2 .*)+`,
    'gim',
  ),
  new RegExp(
    String.raw`^([ \t-]{0,40}(?:export )?[\w.-]{0,80}${word} ?(?:= ?|: ))(?![|>][-+]?•)\S.*`,
    'gim',
  ),
  new RegExp(String.raw`(${word}=)[^\s;&"]+`, 'gi'),
  // A field of YAML between braces, and an element of XML.
  new RegExp(String.raw`([{,] ?[\w.-]{0,80}${word}: )(?:${string}|'[^']*'|[^,}\n]+)`, 'gi'),
  new RegExp(String.raw`(<[\w.-]{0,80}${word}>)[^<]+(?=</)`, 'gi'),
  // Tokens with a recognizable prefix.
  /()\b(?:eyJ[\w-]{8,}\.[\w-]{8,}\.[\w-]+|(?:gh[pousr]_|github_pat_|glpat-|xox[abprs]-|[sr]k_(?:live|test)_|sk-)[\w-]{16,}|AKIA[A-Z\d]{16})/g,
  /(Bearer )[\w.~+/=-]{12,}/g,
];

export function isSecretName(key: string): boolean {
  return secretName.test(key);
}

export interface Masked {
  readonly text: string;
  /** What the dots stand for. */
  readonly secrets: readonly string[];
}

/** Replaces the secrets in a text with dots. @param key the key that has the text as its value. */
export function maskedText(text: string, key = ''): Masked {
  if (isSecretName(key) && !harmless.test(text)) return { text: dots, secrets: [text] };
  const secrets: string[] = [];
  const hide = (whole: string, lead: string): string => {
    const secret = whole.slice(lead.length);
    if (secret === dots || harmless.test(secret)) return whole;
    secrets.push(secret);
    return lead + dots;
  };
  return { text: patterns.reduce((rest, one) => rest.replace(one, hide), text), secrets };
}

/** Like {@link maskedText}. Binary values are masked based on the key name only. */
export function maskedValue(
  value: ByteString,
  key: ByteString,
): { readonly value: ByteString; readonly secrets: readonly string[] } {
  const text = textFromBytes(value);
  if (text === undefined && !isSecretName(key)) return { value, secrets: [] };
  const masked = maskedText(text ?? value, key);
  return { value: bytesFromText(masked.text) ?? value, secrets: masked.secrets };
}
