/**
 * Masks text that looks like a secret. This keeps secrets off a shared screen, but is not access
 * control.
 */
import { type ByteString, bytesFromText, textFromBytes } from '@lockstep/client/internal/protocol';

/** Shown in place of every secret, regardless of its length. */
export const dots = '••••••••';

const secretWord = `(?:pass(?:w(?:or)?d|phrase)|(?<!by|com|sur|over|under|multi)pass|(?<![a-z])pwd?|secret|token|credential|(?:api|access|private|secret|signing|encryption|license|master)[-_. ]?key|(?<![a-z])(?:app|application|auth|jwt|hmac)[-_ ]?key)s?`;
const secretFolder = /(?:^|\/)(?:secrets?|credentials|passwords|tokens)\//i;
/**
 * Matches keys whose values are secret, such as `token` (but not `token-ttl`) and any key in a
 * `secrets` folder.
 */
const secretName = new RegExp(
  String.raw`${secretWord}(?:[-_.]?(?:\d+|hash|base64|base|value|copy|old|new|bak|backup)){0,3}$|${secretFolder.source}|\.key$`,
  'i',
);
const nonSecretValue = /^(?:true|false|on|off|null|""|''|)$/;

/** A limit such as `max_tokens = 4096` is no secret. */
function isSecretValue(name: string, value: string): boolean {
  const isTokenCount = /^\d{1,7},?$/.test(value) && /[\w.-]tokens[\s"':=]*$/i.test(name.slice(-40));
  return (!isTokenCount || secretFolder.test(name)) && !nonSecretValue.test(value);
}

const jsonString = String.raw`"(?:[^"\\]|\\.)*"`;

/** Matches an object or array of JSON with up to this many levels. */
function nestedJson(levels: number): string {
  const inner = levels === 1 ? '' : `|${nestedJson(levels - 1)}`;
  return String.raw`[[{](?:${jsonString}|[^"[\]{}]${inner})*[\]}]`;
}

/**
 * Patterns for secrets inside a value. Each one's first capture group stays visible, and the rest
 * of the match is masked.
 */
const patterns = [
  /(-----BEGIN [A-Z ]{0,20}PRIVATE KEY[A-Z ]{0,10}-----)[\s\S]+?(?=-----END|$)/g,
  // The password in a URL.
  /(:\/\/[^\s:/@"]{0,200}:)(?!\d+\/)[^\s"]{1,500}(?=@)/g,
  // A JSON field.
  new RegExp(String.raw`(${secretWord}"\s{0,9}:\s{0,9}")(?:[^"\\]|\\.)+`, 'gi'),
  new RegExp(String.raw`(${secretWord}"\s{0,9}:\s{0,9})(?:\d+|${nestedJson(5)})`, 'gi'),
  // A field in JSON that is itself embedded in a JSON string.
  new RegExp(String.raw`(${secretWord}\\"\s{0,9}:\s{0,9}\\")(?:[^"\\]|\\[^"])+`, 'gi'),
  // A value that follows its name, as in Kubernetes environment variables.
  new RegExp(String.raw`(${secretWord}",\s{0,40}"value"\s{0,9}:\s{0,9}")(?:[^"\\]|\\.)+`, 'gi'),
  new RegExp(String.raw`(name: ["']?[\w.-]{0,80}${secretWord}["']?\r?\n {0,40}value: )\S.*`, 'gi'),
  // A nested YAML mapping or list.
  new RegExp(
    String.raw`^(( {0,40})[\w.-]{0,80}${secretWord}:(?: {1,40}#.*)?)(?:(?:\r?\n){1,9}(?:\2[ -]| {0,40}#).*)+`,
    'gim',
  ),
  // A YAML block scalar, a YAML or .env line, or part of a connection string.
  new RegExp(
    String.raw`^(( {0,40})[\w.-]{0,80}${secretWord}: [|>][-+]?)(?: {1,40}#.*)?(?:(?:\r?\n){1,9}\2 .*)+`,
    'gim',
  ),
  new RegExp(
    String.raw`^([ \t-]{0,40}(?:export )?[\w.-]{0,80}${secretWord} ?(?:= ?|: ))(?![|>][-+]?•)\S.*`,
    'gim',
  ),
  new RegExp(String.raw`(${secretWord}=)[^\s;&"]+`, 'gi'),
  // A field in a YAML flow mapping, or an XML element.
  new RegExp(
    String.raw`([{,] ?[\w.-]{0,80}${secretWord}: )(?:${jsonString}|'[^']*'|[^,}\n]+)`,
    'gi',
  ),
  new RegExp(String.raw`(<[\w.-]{0,80}${secretWord}>)[^<]+(?=</)`, 'gi'),
  // Tokens with a recognizable prefix.
  /()\b(?:eyJ[\w-]{8,}\.[\w-]{8,}\.[\w-]+|(?:gh[pousr]_|github_pat_|glpat-|xox[abprs]-|[sr]k_(?:live|test)_|sk-)[\w-]{16,}|AKIA[A-Z\d]{16})/g,
  // A Laravel encryption key, which also appears under names such as APP_PREVIOUS_KEYS.
  /(\bbase64:)[A-Za-z\d+/]{43}=(?![A-Za-z\d+/=])/g,
  /(Bearer )[\w.~+/=-]{12,}/g,
];

export function isSecretName(key: string): boolean {
  return secretName.test(key);
}

export interface Masked {
  readonly text: string;
  /** The original text of each masked secret. */
  readonly secrets: readonly string[];
}

/** Replaces the secrets in a text with dots. @param key the key that has the text as its value. */
export function maskedText(text: string, key = ''): Masked {
  if (isSecretName(key) && isSecretValue(key, text)) return { text: dots, secrets: [text] };
  const secrets: string[] = [];
  const hide = (whole: string, lead: string, ...more: unknown[]): string => {
    const secret = whole.slice(lead.length);
    // A match may start in the middle of a name, so include the character before it.
    const [offset, input] = more.slice(-2) as [number, string];
    if (secret === dots || !isSecretValue(input.charAt(offset - 1) + lead, secret)) return whole;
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
