import {
  type Document,
  type DocumentOptions,
  isAlias,
  isCollection,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  type Pair,
  type ParseOptions,
  parseAllDocuments,
  parseDocument,
  Scalar,
  type ScalarTag,
  type SchemaOptions,
  visit,
  type YAMLMap,
} from 'yaml';
import {
  DocumentError,
  type DocumentObject,
  type DocumentValue,
  isObject,
  jsonText,
  type ReadDocument,
} from './document.ts';

/** Bounds the work for aliases of aliases. */
const nodesMax = 1_000_000;

/** @throws DocumentError for invalid YAML, and for what has no place in JSON, such as tags. */
export function readYaml(text: string): ReadDocument {
  const lines = new LineCounter();
  const options = { intAsBigInt: true, lineCounter: lines, prettyErrors: false } as const;
  const documents = parseAllDocuments(text, options);
  if (documents.length > 1) {
    const start = documents[1]?.range[0] ?? 0;
    const advice = 'import each from a file of its own';
    throw new DocumentError(
      `line ${lines.linePos(start).line}: a second document begins; ${advice}`,
    );
  }
  const document = Array.isArray(documents) ? documents[0] : undefined;
  if (document === undefined) return { value: new Map(), hasComments: /\S/.test(text) };
  const [fault] = [...document.errors, ...document.warnings];
  if (fault !== undefined) {
    const { line } = lines.linePos(fault.pos[0]);
    throw new DocumentError(`line ${line}: this cannot be stored: ${fault.message}`);
  }
  return { value: new YamlReader(document, lines).read(), hasComments: hasComments(document) };
}

function hasComments(document: Document.Parsed): boolean {
  let isFound = Boolean(document.commentBefore || document.comment);
  visit(document, {
    Node: (_, node) => {
      if (!node.commentBefore && !node.comment) return undefined;
      isFound = true;
      return visit.BREAK;
    },
  });
  return isFound;
}

class YamlReader {
  readonly #document: Document.Parsed;
  readonly #lines: LineCounter;
  #nodes = 0;

  constructor(document: Document.Parsed, lines: LineCounter) {
    this.#document = document;
    this.#lines = lines;
  }

  read(): DocumentValue {
    const { contents } = this.#document;
    return contents === null ? new Map() : this.#value(contents);
  }

  #value(node: unknown): DocumentValue {
    if (++this.#nodes > nodesMax) throw new DocumentError('its aliases stand for too many values');
    if (isAlias(node)) return this.#value(node.resolve(this.#document));
    if (isSeq(node)) return node.items.map((item) => this.#value(item));
    if (isMap(node)) return this.#members(node);
    return isScalar(node) ? this.#scalar(node) : 'null';
  }

  #scalar(node: Scalar): string {
    const { value, source = '' } = node;
    if (typeof value === 'string') return JSON.stringify(value);
    if (typeof value === 'boolean' || value === null) return String(value);
    if (/^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?$/.test(source)) return source;
    const isNumber = typeof value === 'bigint' || Number.isFinite(value);
    if (isNumber) return String(value);
    throw this.#error(node, `${source} has no form in JSON; use quotes`);
  }

  #members(map: YAMLMap): DocumentObject {
    const members = new Map<string, DocumentValue>();
    const merged: DocumentValue[] = [];
    for (const pair of map.items as Pair[]) {
      const { key, value } = pair;
      if (isCollection(key)) throw this.#error(key, 'a list or a map cannot be a name');
      const node = isAlias(key) ? key.resolve(this.#document) : key;
      if (!isScalar(node)) throw this.#error(map, 'this name cannot be stored');
      const name =
        typeof node.value === 'string' ? node.value : (node.source ?? String(node.value));
      if (name === '<<' && node.type === Scalar.PLAIN) merged.push(this.#value(value));
      else members.set(name, this.#value(value));
    }
    for (const source of merged.flat()) {
      if (!isObject(source)) throw this.#error(map, '"<<" needs a map');
      for (const [name, value] of source) if (!members.has(name)) members.set(name, value);
    }
    return members;
  }

  #error(
    node: { readonly range?: readonly number[] | null | undefined },
    why: string,
  ): DocumentError {
    return new DocumentError(`line ${this.#lines.linePos(node.range?.[0] ?? 0).line}: ${why}`);
  }
}

const options: DocumentOptions & SchemaOptions & ParseOptions = {
  // Many programs still read YAML 1.1, in which "yes" and "22:22" are no text.
  compat: 'yaml-1.1',
  // Writes numbers as they are in the JSON, with all their digits.
  customTags: (tags) =>
    tags.map((tag) => {
      const { tag: name } = tag as ScalarTag;
      if (!/:(?:int|float)$/.test(name)) return tag;
      return { ...(tag as ScalarTag), stringify: ({ source, value }) => source ?? String(value) };
    }),
};

export function yamlText(value: DocumentValue): string {
  // JSON is YAML. Without the styles of JSON, the library writes blocks, and words without quotes.
  const document = parseDocument(jsonText(value), options);
  visit(document, {
    Collection: (_, node) => {
      delete node.flow;
    },
    Scalar: (_, node) => {
      if (typeof node.value === 'string') delete node.type;
    },
  });
  return document.toString({ lineWidth: 0 });
}
