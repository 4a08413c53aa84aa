/** Requests in a neutral form: `messages.ts` converts them to gRPC, `json-params.ts` to JSON. */
import type {
  ByteString,
  CompareOperator,
  LeaseId,
  SortOrder,
  SortTarget,
} from '@lockstep/client/protocol';

/** A key range as in etcd: an empty end selects one key, "\\0" all keys from `key` on. */
export interface Keys {
  readonly key: ByteString;
  readonly rangeEnd: ByteString;
}

export interface Range extends Keys {
  readonly kind: 'range';
  readonly limit: number;
  readonly revision: number;
  readonly serializable: boolean;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  readonly sortOrder: SortOrder;
  readonly sortTarget: SortTarget;
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
}

export interface Put {
  readonly kind: 'put';
  readonly key: ByteString;
  readonly value: ByteString;
  readonly lease: LeaseId;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}

export interface DeleteRange extends Keys {
  readonly kind: 'deleteRange';
  readonly prevKv: boolean;
}

export type Condition = Keys & {
  readonly operator: CompareOperator;
} & (
    | { readonly target: 'version' | 'create' | 'mod'; readonly operand: number }
    | { readonly target: 'value'; readonly operand: ByteString }
    | { readonly target: 'lease'; readonly operand: LeaseId }
  );

export type Operation = Range | Put | DeleteRange | Txn;

export interface Txn {
  readonly kind: 'txn';
  readonly compare: readonly Condition[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}

export interface Watch extends Keys {
  readonly kind: 'watch';
  /** The number of the watch in its run, from 0. */
  readonly watch: number;
  readonly startRevision: number;
  readonly prevKv: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly progress: boolean;
}

export type Call =
  | Operation
  | { readonly kind: 'compact'; readonly revision: number; readonly physical: boolean }
  | { readonly kind: 'grant'; readonly id: LeaseId; readonly ttl: number }
  | { readonly kind: 'revoke'; readonly id: LeaseId }
  | { readonly kind: 'keepAlive'; readonly id: LeaseId }
  | { readonly kind: 'timeToLive'; readonly id: LeaseId; readonly keys: boolean }
  | { readonly kind: 'leases' };

export type Request = Call | Watch | { readonly kind: 'cancel'; readonly watch: number };
