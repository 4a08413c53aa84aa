/**
 * Sends a put back to the service if it conflicts with a name that an import recorded. The service
 * decides with the readers' own code, which may differ between builds, so this only has to catch
 * every put that it would reject. It catches few others, because later writes can overtake them.
 */
import type { ByteString } from '@lockstep/client/protocol';
import { emptyBytes, isTombstone, noLease, type PutRequest } from '../model.ts';
import {
  fieldOf,
  type ImportedFolder,
  isObject,
  parsedJson,
  type RecordedName,
} from '../mvcc/imported-folders.ts';
import { latestOf } from '../mvcc/key-history.ts';
import type { MvccStore } from '../mvcc/store.ts';
import { folderRange, keysBelowMax, metadataKeyName } from '../schema-keys.ts';
import type { Envelope } from './command.ts';

const booleanOrNumber = /^\s*(?:true|false|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?)\s*$/;
const objectOrNull = /^\s*(?:\{|null\s*$)/;

const isValue = (name: RecordedName): boolean => name !== 'section';
const isString = (name: RecordedName): boolean => name === 1;
const isJson = (name: RecordedName): boolean => isValue(name) && !isString(name) && name !== null;

export function needsDocumentCheck(store: MvccStore, envelope: Envelope): boolean {
  const { command, checkedRevision } = envelope;
  if (command.type !== 'put') return false;
  const around = store.importedFolders.around(command.key);
  if (around.length === 0 || !mayConflict(store, command, around)) return false;
  if (checkedRevision === 0 || checkedRevision < store.compactRevision) return true;
  return hasChangedNear(store, command.key, checkedRevision);
}

function mayConflict(
  store: MvccStore,
  put: PutRequest,
  around: readonly ImportedFolder[],
): boolean {
  const { key } = put;
  const folders = store.importedFolders;
  if (folders.staysParsed && !folders.isOnRecordedPath(key, around)) return false;
  const stored = store.get(key);
  const old = stored?.lease === noLease ? stored.value : undefined;
  if ((put.ignoreLease ? (stored?.lease ?? noLease) : put.lease) !== noLease)
    return old !== undefined && folders.recorded(key, around).some(isValue);
  const value = put.ignoreValue ? (stored?.value ?? '') : put.value;
  const losesType =
    old !== undefined &&
    !booleanOrNumber.test(value) &&
    booleanOrNumber.test(old) &&
    folders.recorded(key, around).some(isJson) &&
    parsedJson(value) === undefined;
  if (losesType) return true;
  // Readers see a recorded value that exists whatever is around it, but keys below can add fields.
  const isListed = (): boolean => old !== undefined && folders.recorded(key, around).some(isValue);
  const hasFields = objectOrNull.test(old ?? '') || objectOrNull.test(value);
  if (folders.staysParsed && !hasFields && isListed()) return false;
  const isHidden = isBelowValue(store, key, around);
  const isSection = hasSettingBelow(store, key);
  if (!isHidden && !isSection) return false;
  if (isListed()) return isSection && hasFields;
  return isHidden || folders.recorded(key, around).length > 0;
}

/** Returns whether a key above, with a recorded name, has a value that leaves no place for it. */
function isBelowValue(store: MvccStore, key: string, around: readonly ImportedFolder[]): boolean {
  for (let end = key.indexOf('/', around[0]?.start); end >= 0; end = key.indexOf('/', end + 1)) {
    const above = store.get(key.slice(0, end) as ByteString);
    if (above?.lease !== noLease) continue;
    const recorded = store.importedFolders.recorded(above.key, around);
    if (recorded.length === 0) continue;
    if (recorded.some(isString) || !objectOrNull.test(above.value)) return true;
    const value = parsedJson(above.value);
    if (!hasPlaceFor(value, key.slice(end + 1).split('/'))) return true;
    // A recorded name would displace the whole object.
    const hasFields = isObject(value) && Object.keys(value).length > 0;
    if (hasFields && store.importedFolders.recorded(key, around).length > 0) return true;
  }
  return false;
}

function hasPlaceFor(json: unknown, path: readonly string[]): boolean {
  let value = json;
  for (const name of path) {
    if (value !== null && !isObject(value)) return false;
    value = fieldOf(value, name);
    if (value === undefined) return true;
  }
  return false;
}

function hasSettingBelow(store: MvccStore, key: string): boolean {
  let [isFound, count] = [false, 0];
  store.walk(folderRange(`${key}/`), emptyBytes, store.writtenRevision, (versions) => {
    isFound = latestOf(versions).lease === noLease && !isTombstone(latestOf(versions));
    return isFound || ++count >= keysBelowMax;
  });
  return isFound;
}

function hasChangedNear({ events }: MvccStore, key: string, revision: number): boolean {
  for (let at = events.positionOf(revision + 1); at < events.length; at++) {
    const kv = events.at(at);
    // A busy lock below the key must not starve the put.
    if (kv.lease !== noLease || isTombstone(kv)) continue;
    const changed = kv.key.endsWith(metadataKeyName)
      ? kv.key.slice(0, -metadataKeyName.length)
      : `${kv.key}/`;
    if (`${key}/`.startsWith(changed) || changed.startsWith(`${key}/`)) return true;
  }
  return false;
}
