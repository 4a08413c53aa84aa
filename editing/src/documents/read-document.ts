import type { DocumentFormat } from './document.ts';
import { keysOf, type Values } from './document-keys.ts';
import { readEnv } from './env.ts';
import { readJson } from './json.ts';
import { decode } from './text.ts';
import { readYaml } from './yaml.ts';

export interface ReadKeys {
  readonly values: Values;
  /** Comments cannot be stored. */
  readonly hasComments: boolean;
}

/**
 * Returns the keys that hold the content of a file.
 * @throws DocumentError that names the line.
 */
export async function readDocument(bytes: Uint8Array, format: DocumentFormat): Promise<ReadKeys> {
  const text = decode(bytes);
  if (format === 'env') return { values: readEnv(text), hasComments: /^\s*#/m.test(text) };
  const { value, hasComments } = format === 'json' ? readJson(text) : readYaml(text);
  const indent = /^([ \t]+)\S/m.exec(text)?.[1] ?? '  ';
  return { values: keysOf(value, indent), hasComments };
}
