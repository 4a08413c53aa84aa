import { depthMax, isJsonObject } from '@lockstep/client/internal';
import {
  DocumentError,
  type DocumentObject,
  type DocumentValue,
  isInexact,
  isJsonNumber,
  isNumberWord,
  isSame,
  isWord,
  Word,
} from '@lockstep/config/internal';
import {
  Document,
  isAlias,
  isCollection,
  isMap,
  isNode,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  type Pair,
  parseAllDocuments,
  Scalar,
  type ScalarTag,
  type YAMLMap,
} from 'yaml';
import { shortList } from '../printable.ts';
import { commentsNote, type ParsedDocument } from './formats.ts';
import { QuotingError } from './quoting-error.ts';

const yaml11Patterns = new Document(undefined, { version: '1.1' }).schema.tags.flatMap((tag) => {
  const { test, tag: name } = tag as ScalarTag;
  return test === undefined || name.endsWith(':merge') ? [] : [test];
});

/** Returns whether YAML 1.1 parses this text, when unquoted, as something other than a string. */
function isNonString(text: string): boolean {
  return yaml11Patterns.some((pattern) => pattern.test(text));
}

/** Caps the expanded size of nested aliases, in characters. Each value adds a fixed overhead. */
const sizeMax = 64 * 1024 * 1024;
const valueOverhead = 32;

/**
 * @throws DocumentError for invalid YAML, and for features that JSON can't represent, such as tags.
 */
export function readYaml(saved: string): ParsedDocument {
  // Convert lone carriage returns to newlines. YAML treats them as line breaks, but the library
  // doesn't.
  const text = saved.replace(/\r(?!\n)/g, '\n');
  const lines = new LineCounter();
  // Disable the library's duplicate key check, which takes quadratic time. `YamlReader` does its
  // own.
  const options = {
    intAsBigInt: true,
    lineCounter: lines,
    prettyErrors: false,
    uniqueKeys: false,
  } as const;
  const documents = parseAllDocuments(text, options);
  if (documents.length > 1) {
    const start = documents[1]?.range[0] ?? 0;
    const advice = 'import each one from a separate file';
    throw new DocumentError(
      `line ${lines.linePos(start).line}: a second YAML document starts here; ${advice}`,
    );
  }
  const document = Array.isArray(documents) ? documents[0] : undefined;
  if (document === undefined)
    return { value: new Map(), notes: /\S/.test(text) ? [commentsNote] : [] };
  const [fault] = [...document.errors, ...document.warnings];
  if (fault !== undefined) {
    const { line } = lines.linePos(fault.pos[0]);
    if (fault.code === 'RESOURCE_EXHAUSTION')
      throw new DocumentError(`line ${line}: it is nested more than ${depthMax} levels deep`);
    const hint = text.split('\n', line).slice(-2).join().includes('\u00a0')
      ? '; there is a non-breaking space (U+00A0) nearby, which YAML does not treat as whitespace'
      : '';
    const what = 'invalid or unsupported YAML';
    const kind = fault.code.toLowerCase().replaceAll('_', ' ');
    throw new QuotingError(line, `${what}: ${fault.message}${hint}`, `${what} (${kind})${hint}`);
  }
  return new YamlReader(document, lines).read();
}

/** A value and its size once aliases are expanded. */
interface SizedValue {
  readonly value: DocumentValue;
  readonly size: number;
  readonly height: number;
}

class YamlReader {
  readonly #document: Document.Parsed;
  readonly #lines: LineCounter;
  /** Anchors by name. `read` is undefined while the anchor's value is still being read. */
  readonly #anchors = new Map<string, { readonly node: Node; read?: SizedValue }>();
  readonly #ambiguousLines: string[] = [];
  /** For each name that is only a string when quoted, whether it appears unquoted. */
  readonly #isUnquotedByName = new Map<string, boolean>();
  #size = 0;
  #deepest = 0;
  #hasComments: boolean;

  constructor(document: Document.Parsed, lines: LineCounter) {
    this.#document = document;
    this.#lines = lines;
    this.#hasComments = Boolean(document.commentBefore || document.comment);
  }

  read(): ParsedDocument {
    const { contents } = this.#document;
    const value = this.#value(contents, 0);
    const isEmpty = contents === null || (isScalar(contents) && contents.source === '');
    const words = `YAML parsers disagree about these unquoted values, so they are stored as strings and exported to YAML unchanged: ${shortList(this.#ambiguousLines, ', ')}`;
    return {
      value: isEmpty ? new Map() : value,
      notes: [
        ...(this.#ambiguousLines.length > 0 ? [words] : []),
        ...(this.#hasComments ? [commentsNote] : []),
      ],
      plainNames: [...this.#isUnquotedByName].flatMap(([name, isPlain]) => (isPlain ? [name] : [])),
    };
  }

  #value(node: unknown, depth: number): DocumentValue {
    if (!isNode(node)) return 'null';
    this.#hasComments ||= Boolean(node.commentBefore || node.comment);
    if (isAlias(node)) {
      const { read } = this.#anchorOf(node);
      if (read === undefined)
        throw new QuotingError(
          this.#lineOf(node),
          `the alias *${node.source} refers to itself`,
          'an alias refers to itself',
        );
      this.#count(node, read.size, depth + read.height);
      return read.value;
    }
    const anchor: { readonly node: Node; read?: SizedValue } = { node };
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, anchor);
    const [size, deepest] = [this.#size, this.#deepest];
    this.#deepest = 0;
    this.#count(node, valueOverhead + (isScalar(node) ? (node.source?.length ?? 0) : 0), depth);
    let value: DocumentValue;
    if (isSeq(node)) value = node.items.map((item) => this.#value(item, depth + 1));
    else value = isMap(node) ? this.#readMap(node, depth + 1) : this.#scalar(node as Scalar);
    anchor.read = { value, size: this.#size - size, height: this.#deepest - depth };
    this.#deepest = Math.max(this.#deepest, deepest);
    return value;
  }

  #count(node: Node, size: number, depth: number): void {
    this.#size += size;
    this.#deepest = Math.max(this.#deepest, depth);
    if (depth > depthMax) throw this.#error(node, `it is nested more than ${depthMax} levels deep`);
    if (this.#size > sizeMax)
      throw this.#error(node, 'the document has too many values once its aliases are expanded');
  }

  #anchorOf(alias: Node & { readonly source: string }): { readonly node: Node; read?: SizedValue } {
    const anchor = this.#anchors.get(alias.source);
    if (anchor !== undefined) return anchor;
    throw new QuotingError(
      this.#lineOf(alias),
      `the anchor &${alias.source} is not defined before this alias`,
      'the anchor is not defined before this alias; put a value that starts with "*" in quotes',
    );
  }

  #scalar(node: Scalar): string | Word {
    const { value, source = '' } = node;
    // A file that declares its YAML version is unambiguous.
    const isAmbiguous = this.#isBare(node) && !this.#document.directives.yaml.explicit;
    if (isAmbiguous && isNumberWord(source)) return new Word(source);
    if (isAmbiguous && isWord(source)) {
      // Report only the line number, because the value may be a secret.
      this.#ambiguousLines.push(`line ${this.#lineOf(node)}`);
      return new Word(source);
    }
    if (typeof value === 'string') return JSON.stringify(value);
    if (typeof value === 'boolean' || value === null) return String(value);
    if (isJsonNumber(source)) return source;
    const json = String(value);
    // In plain digits, a large float such as `+1.0e+16` would be read as an ID.
    if (typeof value === 'number' && Number.isFinite(value))
      return isInexact(json) ? value.toExponential() : json;
    // A document would turn a long `0x` address into a string of decimal digits.
    if (typeof value === 'bigint' && !(/0x/i.test(source) && isInexact(json))) return json;
    const why = 'cannot be represented in JSON; put it in quotes';
    throw new QuotingError(this.#lineOf(node), `${source} ${why}`, `the value ${why}`);
  }

  #isBare({ type, tag }: Scalar): boolean {
    return type === Scalar.PLAIN && tag === undefined;
  }

  #readMap(map: YAMLMap, depth: number): DocumentObject {
    const members = new Map<string, DocumentValue>();
    const merges: [Scalar, DocumentValue][] = [];
    for (const { key, value } of map.items as Pair[]) {
      const node = isAlias(key) ? this.#anchorOf(key).node : key;
      if (isCollection(node)) throw this.#error(node, 'a list or a map cannot be used as a key');
      if (!isScalar(node)) throw this.#error(map, 'this key cannot be stored');
      const name = this.#name(node, node === key);
      if (name === '<<' && node.type === Scalar.PLAIN)
        merges.push([node, this.#value(value, depth - 1)]);
      else if (members.has(name)) throw this.#error(node, `duplicate key ${JSON.stringify(name)}`);
      else members.set(name, this.#value(value, depth));
    }
    const merged = new Map<string, { readonly by: Scalar; readonly value: DocumentValue }>();
    for (const [by, sources] of merges) {
      for (const source of [sources].flat()) {
        if (!isJsonObject(source)) throw this.#error(map, 'the value of "<<" must be a map');
        for (const [name, value] of source) {
          const first = merged.get(name) ?? { by, value };
          if (members.has(name)) continue;
          if (first.by !== by && !isSame(first.value, value))
            throw this.#error(
              by,
              `YAML parsers disagree about which "<<" sets ${JSON.stringify(name)}; use a single list, as in "<<: [*a, *b]"`,
            );
          merged.set(name, first);
        }
      }
    }
    for (const [name, { value }] of merged) members.set(name, value);
    return members;
  }

  #name(node: Scalar, isNew: boolean): string {
    const name = typeof node.value === 'string' ? node.value : (node.source ?? String(node.value));
    this.#hasComments ||= Boolean(node.commentBefore || node.comment);
    this.#size += name.length;
    if (isNew && node.anchor !== undefined) {
      const read = { value: this.#scalar(node), size: name.length, height: 0 };
      this.#anchors.set(node.anchor, { node, read });
    }
    if (name === '' || !(isNonString(name) || isWord(name) || isJsonNumber(name))) return name;
    const isPlain = this.#isBare(node);
    if (this.#isUnquotedByName.get(name) === !isPlain) {
      throw this.#error(
        node,
        `the key ${name} appears both quoted and unquoted, which YAML parsers treat differently; use one form`,
      );
    }
    this.#isUnquotedByName.set(name, isPlain);
    return name;
  }

  #lineOf(node: Pick<Node, 'range'>): number {
    return this.#lines.linePos(node.range?.[0] ?? 0).line;
  }

  #error(node: Pick<Node, 'range'>, why: string): DocumentError {
    return new DocumentError(`line ${this.#lineOf(node)}: ${why}`);
  }
}
