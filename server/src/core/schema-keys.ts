/**
 * Finds the schemas that a request must satisfy, for the service that checks them and for the state
 * machine.
 */
import type {
  ByteString,
  shapeName as protocolName,
  schemaKeyStart as protocolStart,
} from '@lockstep/client/internal/protocol';
import { spanOf } from './key-spans.ts';
import type { AuthPermissions, KeyRange, TxnOperation, TxnRequest } from './model.ts';

export const schemaKeyStart: typeof protocolStart = '.lockstep-schema/';

export const metadataKeyName: typeof protocolName = '.lockstep-document';
/**
 * The longest prefix that can have a schema. This bounds the parent folders that validation reads.
 */
const prefixLengthMax = 1_024;

/** How many keys below a put's key are searched for a setting of an imported document. */
export const keysBelowMax = 1_000;

/** Checking a put against imported documents grows with the square of the key's depth. */
export function isTooDeep(key: string): boolean {
  return key.length > 32 && /^(?:[^/]*\/){33}/.test(key);
}

/** Returns the range of all keys under `prefix`, which must end with "/". */
export function folderRange(prefix: string): KeyRange {
  return { key: prefix as ByteString, rangeEnd: `${prefix.slice(0, -1)}0` as ByteString };
}

export const schemaKeys = folderRange(schemaKeyStart);

/** Returns the prefix whose schema the key holds; undefined for other keys. */
export function schemaPrefixOf(key: string): string | undefined {
  return key.startsWith(schemaKeyStart) ? key.slice(schemaKeyStart.length) : undefined;
}

export function canHaveSchema(prefix: string): boolean {
  return (
    prefix.endsWith('/') && prefix.length <= prefixLengthMax && schemaPrefixOf(prefix) === undefined
  );
}

/**
 * Returns whether the range holds only the schemas of a folder, and of its subfolders, that the user
 * may read and write completely. Such a user may read them, so that an import can check them.
 */
export function isOwnSchemaRange(permissions: AuthPermissions, range: KeyRange): boolean {
  const path = schemaPrefixOf(range.key);
  const { end } = spanOf(range);
  if (path === undefined || end === undefined) return false;
  // A later page of a scan starts in the middle of the folder, so try each enclosing one.
  for (let at = path.indexOf('/'); at >= 0; at = path.indexOf('/', at + 1)) {
    const prefix = path.slice(0, at + 1);
    if (!canHaveSchema(prefix) || end > folderRange(schemaKeyStart + prefix).rangeEnd) break;
    const folder = folderRange(prefix);
    if (permissions.permits('read', folder) && permissions.permits('write', folder)) return true;
  }
  return false;
}

/**
 * Returns the ranges read when validating a prefix: its keys, and the document metadata key of each
 * parent folder.
 */
export function validationRanges(prefix: string): KeyRange[] {
  const above = prefix
    .split('/')
    .slice(0, -1)
    .map((_, depth, names) => {
      const key = [...names.slice(0, depth), metadataKeyName].join('/');
      return { key, rangeEnd: '' } as KeyRange;
    });
  return [folderRange(prefix), ...above];
}

/** Returns the operations of both branches, with those of nested transactions. */
export function allOperations({ success, failure }: TxnRequest): TxnOperation[] {
  return [...success, ...failure].flatMap((operation) =>
    operation.type === 'txn' ? [operation, ...allOperations(operation.request)] : [operation],
  );
}

/**
 * Returns the prefixes that need validation because the operations write their keys, document
 * metadata or schema.
 * @param schemaPrefixes the prefixes that have a schema.
 */
export function prefixesToCheck(
  operations: readonly TxnOperation[],
  schemaPrefixes: readonly string[],
): Set<string> {
  const found = new Set<string>();
  for (const { type, request } of operations) {
    if (type === 'range' || type === 'txn') continue;
    const { key } = request;
    const prefix = type === 'put' ? schemaPrefixOf(key) : undefined;
    if (prefix !== undefined) found.add(prefix);
    const end = type === 'put' ? key : spanOf(request).end;
    const documentPrefix = key.endsWith(metadataKeyName)
      ? key.slice(0, -metadataKeyName.length)
      : undefined;
    for (const one of schemaPrefixes) {
      if (documentPrefix !== undefined && one.startsWith(documentPrefix)) found.add(one);
      if (key.startsWith(one) || (key < one && (end === undefined || one < end))) found.add(one);
    }
  }
  return found;
}
