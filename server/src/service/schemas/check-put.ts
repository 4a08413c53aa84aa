/** Rejects a put that the readers of an imported document would ignore or misread. */

import { shellQuoted } from '@lockstep/client/internal/base';
import {
  type ByteString,
  bytesFromText,
  noLease,
  RequestError,
  textFromBytes,
} from '@lockstep/client/internal/protocol';
import {
  bytesOfText,
  keysNear,
  type NearbyKey,
  type PutConflict,
  putConflict,
} from '@lockstep/editing';
import { goQuoted, printableText } from '@lockstep/editing/printable';
import { rangeMessage } from '../../core/messages/requests.ts';
import type { KeyValue } from '../../core/model.ts';
import { folderRange, isTooDeep, keysBelowMax } from '../../core/schema-keys.ts';
import type { KeyRange, RequestOf, Store } from '../../store.ts';
import type { Caller } from '../caller.ts';

/**
 * @param hasSchema whether a folder schema applies to the key.
 * @throws RequestError (rejects) `document_conflict`.
 */
export async function checkPut(
  store: Store,
  put: RequestOf<'kv.put'>,
  { permits }: Caller,
  hasSchema: boolean,
): Promise<void> {
  const key = textFromBytes(put.key);
  if (key === undefined || isTooDeep(key) || !store.checksPuts()) return;
  const read = async (range: KeyRange): Promise<readonly KeyValue[]> => {
    const request = rangeMessage.of({ ...range, limit: keysBelowMax });
    return (await store.run('kv.range', request, { serializable: true })).kvs;
  };
  const nearby = await keysNear(key, {
    key: async (name) => (await read(singleKey(name))).flatMap(nearbyKeyOf),
    folder: async (prefix) => (await read(folderRange(singleKey(prefix).key))).flatMap(nearbyKeyOf),
  });
  if (nearby.length === 0) return;
  const [stored] = await read(singleKey(key));
  const text = textFromBytes(put.ignoreValue && stored ? stored.value : put.value) ?? '';
  const isLeased = (put.ignoreLease && stored ? stored : put).lease !== noLease;
  const conflict = putConflict({ key, text, isLeased, mayRetype: hasSchema }, nearby);
  if (conflict === undefined) return;
  const mayRead = (name: string): boolean =>
    permits?.({ action: 'read', range: singleKey(name) }) ?? true;
  throw new RequestError('document_conflict', messageOf(conflict, key, text, mayRead));
}

function nearbyKeyOf({ key, value, lease, createRevision }: KeyValue): NearbyKey[] {
  const name = lease === noLease ? textFromBytes(key) : undefined;
  return name === undefined
    ? []
    : [{ key: name, text: textFromBytes(value) ?? '', createRevision }];
}

function singleKey(key: string): KeyRange {
  return { key: bytesFromText(key), rangeEnd: '' as ByteString } as KeyRange;
}

/** Errors end up in logs, so they repeat a value only if it can't be a secret. */
function messageOf(
  conflict: PutConflict,
  key: string,
  text: string,
  mayRead: (key: string) => boolean,
): string {
  const name = printableText(key);
  const value = /^(?:\{\}|\[\]|null|true|false)$/.test(text.trim()) ? text.trim() : 'VALUE';
  const put = (target: string, word: string): string =>
    `lockstep put ${shellQuoted(printableText(target))} ${shellQuoted(word)}`;
  switch (conflict.kind) {
    case 'lease':
      return `readers would ignore the setting ${name} if it had a lease. Write it without one: ${put(key, value)}`;
    case 'section': {
      const steps = [`del ${txnWord(`${key}/`)} --prefix`, `put ${txnWord(key)} ${value}`];
      return `${name} is a section with keys of its own, so readers would not get this value. To replace the section: printf '%s\\n' '' ${steps.map(shellQuoted).join(' ')} '' '' | lockstep txn --yes`;
    }
    case 'below-value': {
      const { above } = conflict;
      return mayRead(above)
        ? `${printableText(above)} is stored as a single value, so readers cannot have ${name} too. Write the whole value instead: ${put(above, 'VALUE')}`
        : `a key that this user cannot read is stored as a single value above ${name}, so readers cannot have both. Write that whole value instead: lockstep put KEY VALUE`;
    }
    case 'not-json': {
      const isBoolean = conflict.type === 'boolean';
      return `${name} is a ${conflict.type}, but readers would get this value as a string. To store a string, put it in double quotes; otherwise write ${isBoolean ? 'true or false' : 'a JSON number'}: ${put(key, isBoolean ? booleanIn(text) : 'NUMBER')}`;
    }
  }
}

function booleanIn(text: string): string {
  if (/^\s*(?:true|on|yes|enabled?)\s*$/i.test(text)) return 'true';
  return /^\s*(?:false|off|no|disabled?)\s*$/i.test(text) ? 'false' : 'BOOLEAN';
}

function txnWord(key: string): string {
  return /^\w[\w./-]*$/.test(key) ? key : goQuoted(bytesOfText(key));
}
