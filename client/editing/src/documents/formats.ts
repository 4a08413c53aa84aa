import type { DocumentValue } from '@lockstep/client/internal';

export const documentFormats = ['json', 'yaml', 'env'] as const;
export type DocumentFormat = (typeof documentFormats)[number];

/** Returns the format that the name of a file tells. */
export function formatOf(path: string): DocumentFormat | undefined {
  if (/\.jsonc?$/i.test(path)) return 'json';
  if (/\.ya?ml$/i.test(path)) return 'yaml';
  return /(?:^|[/\\])\.env(?:\.[^/\\]*)?$|\.env$/i.test(path) ? 'env' : undefined;
}

export interface ReadDocument {
  readonly value: DocumentValue;
  /** A sentence for each thing that is not stored, or that readers of the file take differently. */
  readonly notes: readonly string[];
  /** The names that are words. */
  readonly plainNames?: readonly string[] | undefined;
}

export const commentsNote = 'comments are not stored';
