import type { DocumentValue } from '@lockstep/config/internal';

export const documentFormats = ['json', 'yaml', 'env'] as const;
export type DocumentFormat = (typeof documentFormats)[number];

/** Infers the format from a file name. */
export function formatOf(path: string): DocumentFormat | undefined {
  if (/\.jsonc?$/i.test(path)) return 'json';
  if (/\.ya?ml$/i.test(path)) return 'yaml';
  return /(?:^|[/\\])\.env(?:\.[^/\\]*)?$|\.env$/i.test(path) ? 'env' : undefined;
}

export interface ParsedDocument {
  readonly value: DocumentValue;
  /** Warnings about content that is not stored, or that other parsers interpret differently. */
  readonly notes: readonly string[];
  /** YAML field names that appear unquoted and may not parse as strings, such as `on`. */
  readonly plainNames?: readonly string[] | undefined;
}

export const commentsNote = 'comments are not stored';
