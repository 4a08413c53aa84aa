/** Which of the keys that were read are a folder's settings, as far as their names tell. */

import { bytesFromWire } from '@lockstep/client/internal/protocol';
import type { WireBytes } from '@lockstep/client/protocol';
import { isReserved } from './document.ts';
import { isProgramRecord, isRecordByValue, recordFilter } from './program-state-keys.ts';

export interface SettingKey {
  /** Its position among the keys. */
  readonly at: number;
  /** The key without its folder; undefined if it is not valid UTF-8. */
  readonly name: string | undefined;
  /** True for the CLI's own keys, such as schemas, which a `LiveDocument` leaves out. */
  readonly isReserved: boolean;
  /** Returns true if the key is a program's record, rather than a setting, with this value. */
  readonly isRecord: (value: WireBytes | undefined) => boolean;
}

const never = (): boolean => false;

/** Returns a folder's keys in order, except those that are programs' records with any value. */
export function settingKeysOf(keys: readonly WireBytes[], folder: string): readonly SettingKey[] {
  const start = bytesFromWire(folder) ?? '';
  const isAlwaysRecord = recordFilter(folder);
  return keys
    .map((key, at) => ({ key, at, bytes: bytesFromWire(key) ?? '' }))
    .filter(({ bytes }) => bytes.startsWith(start))
    .sort((one, other) => (one.bytes < other.bytes ? -1 : 1))
    .filter(({ key }) => !isAlwaysRecord(key, undefined))
    .map(({ key, at, bytes }) => ({
      at,
      name: typeof key === 'string' ? key.slice(folder.length) : undefined,
      isReserved: isReserved(bytes),
      isRecord:
        typeof key === 'string' && isRecordByValue(key)
          ? (value) => isProgramRecord(key, value, folder)
          : never,
    }));
}
