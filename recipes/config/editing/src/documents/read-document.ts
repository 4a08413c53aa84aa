import { isJsonObject } from '@lockstep/client/internal';
import { DocumentError, type DocumentObject } from '@lockstep/config/internal';
import { readEnv } from './dotenv.ts';
import type { DocumentFormat, ParsedDocument } from './formats.ts';
import { readJson } from './json-reader.ts';
import { decode } from './text-encoding.ts';
import { readYaml } from './yaml-reader.ts';

/**
 * The maximum file size for each format. YAML's is lower because its parser needs about a hundred
 * times the file's size in memory.
 */
export const fileBytesMax: Readonly<Record<DocumentFormat, number>> = {
  json: 64 * 1024 * 1024,
  env: 64 * 1024 * 1024,
  yaml: 16 * 1024 * 1024,
};

export interface FileContent extends ParsedDocument {
  readonly value: DocumentObject;
  readonly indent: string;
}

/** @throws DocumentError that names the line. */
export function readDocument(bytes: Uint8Array, format: DocumentFormat): FileContent {
  if (bytes.length > fileBytesMax[format]) {
    throw new DocumentError(
      `it is larger than ${fileBytesMax[format] / 1024 / 1024} MiB; split it into smaller files`,
    );
  }
  const text = decode(bytes);
  const fence = /^\s*```/.exec(text)?.[0].split('\n').length;
  if (fence !== undefined)
    throw new DocumentError(`line ${fence}: remove the Markdown code fence here and at the end`);
  const read =
    format === 'env' ? readEnv(text) : format === 'json' ? readJson(text) : readYaml(text);
  const { value } = read;
  if (!isJsonObject(value)) throw new DocumentError('the top-level value must be an object');
  const indent = format === 'env' ? undefined : /^([ \t]+)\S/m.exec(text)?.[1];
  return { ...read, value, indent: indent ?? '  ' };
}
