import { isJsonObject, jsonText } from '@lockstep/client/internal';
import { DocumentError, type DocumentObject, storedText } from '@lockstep/config/internal';
import type { Layout, NamedValue } from '@lockstep/editing';
import type { DocumentFormat } from '@lockstep/editing/formats';
import { readDocument } from '@lockstep/editing/read';
import { type FileOptions, renderedFile } from '@lockstep/editing/write';

/**
 * Renders all values as one file. A value that the format can't represent stays as it is in the
 * current file.
 */
export function singleFile(
  name: string,
  values: readonly NamedValue[],
  options: FileOptions,
  present: Buffer,
): Layout {
  let old: ReadonlyMap<string, string> | undefined;
  const lastGood = (one: string): string | undefined => {
    old ??= new Map(flattenDocument(parseDocument(present, options.format), ''));
    return old.get(one);
  };
  const { files, problems } = renderedFile(name, values, { ...options, lastGood });
  const next = Buffer.from(files.get(name) ?? []);
  // Keep the current env file if only its quoting differs, to avoid reloading a service needlessly.
  const differsInQuotes =
    options.format === 'env' &&
    `${present}`.replace(/='([\w./:@-]+)'$/gm, '=$1') === `${next}` &&
    jsonText(parseDocument(present, options.format)) ===
      jsonText(parseDocument(next, options.format));
  return { files: differsInQuotes ? new Map([[name, present]]) : files, problems };
}

/** Returns the names that are in the current file but not in the next one. */
export function missingNames(present: Buffer, next: Buffer, format: DocumentFormat): string[] {
  const namesIn = (file: Buffer): string[] =>
    flattenDocument(parseDocument(file, format), '').map(([name]) => name);
  const [before, after] = [namesIn(present), new Set(namesIn(next))];
  // Report only leaf names. A section can be recognized because its entries directly follow it.
  return before.filter((name, at) => !after.has(name) && !before[at + 1]?.startsWith(`${name}/`));
}

function parseDocument(file: Buffer, format: DocumentFormat): DocumentObject {
  try {
    return readDocument(file, format).value;
  } catch (error) {
    if (error instanceof DocumentError) return new Map();
    throw error;
  }
}

function flattenDocument(object: DocumentObject, before: string): [string, string][] {
  return [...object].flatMap(([name, value]): [string, string][] => [
    [before + name, storedText(value)],
    ...(isJsonObject(value) ? flattenDocument(value, `${before}${name}/`) : []),
  ]);
}
