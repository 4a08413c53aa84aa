import type { KeyValue } from '@lockstep/client';

export interface KeyChange {
  readonly type: 'put' | 'delete';
  readonly kv: KeyValue;
  /** The previous version. Undefined for a new key, or if that version is no longer known. */
  readonly prevKv: KeyValue | undefined;
}

export function changeKindOf({ type, kv }: KeyChange): 'created' | 'changed' | 'deleted' {
  return type === 'delete' ? 'deleted' : kv.version === 1 ? 'created' : 'changed';
}
