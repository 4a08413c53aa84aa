/** JSON as a tree that loses nothing: numbers keep all their digits, and names their order. */

/** A scalar that has another spelling outside JSON. */
interface ForeignScalar {
  readonly json: string;
}

/** A string in the tree is the JSON text of a scalar, such as `"a"` with its quotes, or `1.50`. */
export type JsonTree<Scalar extends ForeignScalar = never> =
  string | Scalar | readonly JsonTree<Scalar>[] | ReadonlyMap<string, JsonTree<Scalar>>;

/**
 * The maximum nesting depth. Deeper files are rejected, and deeper keys are left out of documents.
 */
export const depthMax = 256;

export function isJsonObject<Tree extends JsonTree<ForeignScalar>>(
  value: Tree,
): value is Extract<Tree, ReadonlyMap<string, unknown>> {
  return value instanceof Map;
}

/** Serializes a tree. @param indent as in JSON.stringify; empty for one line. */
export function jsonText(value: JsonTree<ForeignScalar>, indent = '', outer = ''): string {
  if (typeof value === 'string') return value;
  if ('json' in value) return value.json;
  const inner = outer + indent;
  const before = indent === '' ? '' : `\n${inner}`;
  const colon = indent === '' ? ':' : ': ';
  let items = '';
  let comma = '';
  value.forEach((item: JsonTree<ForeignScalar>, name: string | number) => {
    const label = typeof name === 'string' ? JSON.stringify(name) + colon : '';
    items += comma + before + label + jsonText(item, indent, inner);
    comma = ',';
  });
  const after = indent === '' || comma === '' ? '' : `\n${outer}`;
  return isJsonObject(value) ? `{${items}${after}}` : `[${items}${after}]`;
}

/**
 * Parses exactly one JSON value, preserving all digits and the order of names. Returns undefined
 * for invalid JSON, duplicate names or excessive nesting.
 */
export function parseStrictJson(text: string): JsonTree | undefined {
  // Most configuration values are plain text, whole numbers or booleans.
  if (/^(?:0|-?[1-9]\d*|true|false)$/.test(text)) return text;
  if (!/^\s*(?:["[{\d-]|true|false|null)/.test(text)) return undefined;
  try {
    JSON.parse(text);
    return new ValidJsonParser(text).value(0);
  } catch {
    return undefined;
  }
}

class ValidJsonParser {
  readonly #text: string;
  readonly #token = /[[\]{}"]|[^\s,:[\]{}]+/g;

  constructor(text: string) {
    this.#text = text;
  }

  /** Returns the next value; undefined at the end of a list or an object. */
  value(depth: number): JsonTree | undefined {
    const [token] = this.#token.exec(this.#text) ?? [];
    if (token === ']' || token === '}') return undefined;
    if (depth > depthMax) throw new RangeError();
    // Re-encode strings to remove unnecessary escapes.
    if (token === '"') return JSON.stringify(this.#string());
    if (token === '{') return this.#object(depth + 1);
    if (token !== '[') return token;
    const items: JsonTree[] = [];
    for (let item = this.value(depth + 1); item !== undefined; item = this.value(depth + 1))
      items.push(item);
    return items;
  }

  #object(depth: number): JsonTree {
    const object = new Map<string, JsonTree>();
    while (this.#token.exec(this.#text)?.[0] === '"') {
      const name = this.#string();
      if (object.has(name)) throw new SyntaxError();
      object.set(name, this.value(depth) ?? '');
    }
    return object;
  }

  #string(): string {
    const start = this.#token.lastIndex - 1;
    let end = start + 1;
    while (this.#text[end] !== '"') end += this.#text[end] === '\\' ? 2 : 1;
    this.#token.lastIndex = end + 1;
    return JSON.parse(this.#text.slice(start, end + 1));
  }
}
