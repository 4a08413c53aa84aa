import type { shapeName as knownToMembers } from '@lockstep/client/protocol';

/** Names that begin with this belong to the command itself. */
export const reservedStart = '.lockstep-';

/**
 * The key below a prefix that tells how the other keys make up a document: `{"indent": "  ", "shape": {...}}`. The shape has
 * the names of the document in their order. The value of a name is 1 if it is text, also if it looks like a number, and else 0.
 * A list stands for 0, and has the {@link Word}s in the value. The field `plainNames` has the names that are such words.
 */
export const shapeName: typeof knownToMembers = `${reservedStart}document`;

/** Returns the folder, with "/" at its end, whose document the key describes; undefined for other keys. */
export function describedFolder(name: string): string | undefined {
  const folder = name.slice(0, -shapeName.length);
  const isShape = name.endsWith(shapeName) && (folder === '' || folder.endsWith('/'));
  return isShape ? folder : undefined;
}

/** Returns true for the key of a schema, or of another record of the command that is no part of a document. */
export function isReserved(key: string): boolean {
  return key.startsWith(reservedStart) && describedFolder(key) !== '';
}

export const documentFormats = ['json', 'yaml', 'env'] as const;
export type DocumentFormat = (typeof documentFormats)[number];

/** Returns the format that the name of a file tells. */
export function formatOf(path: string): DocumentFormat | undefined {
  if (/\.jsonc?$/i.test(path)) return 'json';
  if (/\.ya?ml$/i.test(path)) return 'yaml';
  return /(?:^|[/\\])\.env(?:\.[^/\\]*)?$|\.env$/i.test(path) ? 'env' : undefined;
}

/**
 * A word without quotes that readers of YAML take differently, such as `no` or `0644`. It is stored as text, and written to YAML
 * as it was.
 */
export class Word {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** A configuration file as a tree. Other scalars than words are JSON text, so that numbers keep all their digits. */
export type DocumentValue = string | Word | readonly DocumentValue[] | DocumentObject;
export type DocumentObject = ReadonlyMap<string, DocumentValue>;

export interface ReadDocument {
  readonly value: DocumentValue;
  /** A sentence for each thing that is not stored, or that readers of the file take differently. */
  readonly notes: readonly string[];
  /** The names that are words. */
  readonly plainNames?: readonly string[] | undefined;
}

export const commentsNote = 'comments are not stored';

/** Deeper files are refused, and deeper keys have no place in a document. */
export const depthMax = 256;

/** The content of a file cannot be stored. The message names the line. */
export class DocumentError extends Error {}

export function isObject(value: DocumentValue): value is DocumentObject {
  return value instanceof Map;
}

/** @param indent as in JSON.stringify; empty for one line. */
export function jsonText(value: DocumentValue, indent = '', outer = ''): string {
  if (typeof value === 'string') return value;
  if (value instanceof Word) return JSON.stringify(value.text);
  const inner = outer + indent;
  const items = isObject(value)
    ? [...value].map(([name, item]) => {
        const colon = indent === '' ? ':' : ': ';
        return `${JSON.stringify(name)}${colon}${jsonText(item, indent, inner)}`;
      })
    : value.map((item) => jsonText(item, indent, inner));
  const [open, close] = isObject(value) ? ['{', '}'] : ['[', ']'];
  if (items.length === 0) return open + close;
  if (indent === '') return `${open}${items.join(',')}${close}`;
  return `${open}\n${inner}${items.join(`,\n${inner}`)}\n${outer}${close}`;
}
