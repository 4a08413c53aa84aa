import type { JsonTree } from '@lockstep/client/internal';
import { describedFolder } from '@lockstep/client/internal/protocol';
import { isNumberWord } from './yaml-scalars.ts';

/** Names with this prefix are reserved for the CLI. */
export const reservedStart = '.lockstep-';

/** Returns true for schema keys and other CLI metadata that is not part of a document. */
export function isReserved(key: string): boolean {
  return key.startsWith(reservedStart) && describedFolder(key) !== '';
}

/**
 * An unquoted word that YAML parsers disagree on, such as `no` or `0644`. It is written back to
 * YAML verbatim.
 */
export class Word {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }

  get json(): string {
    return isNumberWord(this.text) ? this.text : JSON.stringify(this.text);
  }
}

/**
 * A configuration file as a tree. Scalars other than {@link Word}s are kept as JSON text, so that
 * numbers keep all their digits.
 */
export type DocumentValue = JsonTree<Word>;
export type DocumentObject = ReadonlyMap<string, DocumentValue>;

/** Stored texts by key name, relative to the prefix. */
export type Values = ReadonlyMap<string, string>;

/** The content of a file cannot be stored. The message names the line. */
export class DocumentError extends Error {}

/** Returns the folders that contain a key or a folder, the outermost first. */
export function foldersAbove(key: string): string[] {
  const ends = [...key.slice(0, -1).matchAll(/\//g)].map(({ index }) => index + 1);
  return key === '' ? [] : [0, ...ends].map((end) => key.slice(0, end));
}

/**
 * Adds a trailing slash to a key prefix if needed. The empty prefix, which selects all keys, stays
 * empty.
 */
export function folderPrefix(prefix: string): string {
  return prefix === '' || prefix.endsWith('/') ? prefix : `${prefix}/`;
}
