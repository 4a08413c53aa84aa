import { type DocumentValue, depthMax } from './document.ts';

/**
 * Parses exactly one JSON value, preserving all digits and the order of names. Returns undefined
 * for invalid JSON, duplicate names or excessive nesting.
 */
export function parseStrictJson(text: string): DocumentValue | undefined {
  // Fast path: most configuration values are plain text.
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
  value(depth: number): DocumentValue | undefined {
    const [token] = this.#token.exec(this.#text) ?? [];
    if (token === ']' || token === '}') return undefined;
    if (depth > depthMax) throw new RangeError();
    // Re-encode strings to remove unnecessary escapes.
    if (token === '"') return JSON.stringify(this.#string());
    if (token === '{') return this.#object(depth + 1);
    if (token !== '[') return token;
    const items: DocumentValue[] = [];
    for (let item = this.value(depth + 1); item !== undefined; item = this.value(depth + 1))
      items.push(item);
    return items;
  }

  #object(depth: number): DocumentValue {
    const object = new Map<string, DocumentValue>();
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
