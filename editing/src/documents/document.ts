import type { shapeName as knownToMembers } from '@lockstep/client/protocol';

/** Names that begin with this belong to the command itself. */
export const reservedStart = '.lockstep-';

/**
 * The key below a prefix that tells how the other keys make up a document: `{"indent": "  ", "shape": {...}}`. The shape has
 * the names of the document in their order. The value of a name is 1 if it is text, also if it looks like a number, and else 0.
 */
export const shapeName: typeof knownToMembers = `${reservedStart}document`;

/** Returns the folder, with "/" at its end, whose document the key describes; undefined for other keys. */
export function describedFolder(name: string): string | undefined {
  const folder = name.slice(0, -shapeName.length);
  const isShape = name.endsWith(shapeName) && (folder === '' || folder.endsWith('/'));
  return isShape ? folder : undefined;
}

export const documentFormats = ['json', 'yaml', 'env'] as const;
export type DocumentFormat = (typeof documentFormats)[number];

/** Returns the format that the name of a file tells. */
export function formatOf(path: string): DocumentFormat | undefined {
  if (/\.jsonc?$/i.test(path)) return 'json';
  if (/\.ya?ml$/i.test(path)) return 'yaml';
  return /(?:^|[/\\])\.env(?:\.[^/\\]*)?$|\.env$/i.test(path) ? 'env' : undefined;
}

/** A configuration file as a tree. Scalars are JSON text, so that numbers keep all their digits. */
export type DocumentValue = string | readonly DocumentValue[] | DocumentObject;
export type DocumentObject = ReadonlyMap<string, DocumentValue>;

export interface ReadDocument {
  readonly value: DocumentValue;
  /** Comments cannot be stored. */
  readonly hasComments: boolean;
}

/** The content of a file cannot be stored. The message names the line. */
export class DocumentError extends Error {}

export function isObject(value: DocumentValue): value is DocumentObject {
  return value instanceof Map;
}

/** @param indent as in JSON.stringify; empty for one line. */
export function jsonText(value: DocumentValue, indent = '', outer = ''): string {
  if (typeof value === 'string') return value;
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
