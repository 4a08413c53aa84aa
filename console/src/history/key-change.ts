import type { KeyValue } from '@lockstep/client';

export interface KeyChange {
  readonly type: 'put' | 'delete';
  readonly kv: KeyValue;
  /** Undefined for a new key, and if the earlier value is no longer known. */
  readonly prevKv: KeyValue | undefined;
}

export function changeKindOf({ type, kv }: KeyChange): 'created' | 'changed' | 'deleted' {
  return type === 'delete' ? 'deleted' : kv.version === 1 ? 'created' : 'changed';
}
