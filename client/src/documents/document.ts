import type { shapeName as knownToMembers } from '@lockstep/client/protocol';
import { isNumberWord } from './yaml-scalars.ts';

/** Names that begin with this belong to the command itself. */
export const reservedStart = '.lockstep-';

/**
 * The key below a prefix that tells how the other keys make up a document: `{"indent": "  ", "shape": {...}}`. The shape has
 * the names of the document in their order. The value of a name is 1 if it is text, also if it looks like a number, and else 0.
 * A list stands for 0 in a value with {@link Word}s. The field `plainNames` has the names that are such words.
 * With `"overrides": true`, the kinds win over those of the folders above, and `null` leaves the kind to these.
 * With `"flat": true`, the keys are no document.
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

/**
 * A word without quotes that readers of YAML take differently, such as `no` or `0644`. It is written to YAML as it was.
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

/** Deeper files are refused, and deeper keys have no place in a document. */
export const depthMax = 256;

/** The content of a file cannot be stored. The message names the line. */
export class DocumentError extends Error {}

export function isDocumentObject(value: DocumentValue): value is DocumentObject {
  return value instanceof Map;
}

/** @param indent as in JSON.stringify; empty for one line. */
export function jsonText(value: DocumentValue, indent = '', outer = ''): string {
  if (typeof value === 'string') return value;
  if (value instanceof Word)
    return isNumberWord(value.text) ? value.text : JSON.stringify(value.text);
  const inner = outer + indent;
  const items = isDocumentObject(value)
    ? [...value].map(([name, item]) => {
        const colon = indent === '' ? ':' : ': ';
        return `${JSON.stringify(name)}${colon}${jsonText(item, indent, inner)}`;
      })
    : value.map((item) => jsonText(item, indent, inner));
  const [open, close] = isDocumentObject(value) ? ['{', '}'] : ['[', ']'];
  if (items.length === 0) return open + close;
  if (indent === '') return `${open}${items.join(',')}${close}`;
  return `${open}\n${inner}${items.join(`,\n${inner}`)}\n${outer}${close}`;
}

/** Returns the folders that contain a key or a folder, the outermost first. */
export function foldersAbove(key: string): string[] {
  const ends = [...key.slice(0, -1).matchAll(/\//g)].map(({ index }) => index + 1);
  return key === '' ? [] : [0, ...ends].map((end) => key.slice(0, end));
}

/** Adds a missing final slash to a prefix of keys. The empty prefix stands for all keys and stays empty. */
export function folderPrefix(prefix: string): string {
  return prefix === '' || prefix.endsWith('/') ? prefix : `${prefix}/`;
}
