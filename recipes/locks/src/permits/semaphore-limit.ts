/** The stored limit of a semaphore. */
import { type CallOptions, type Client, compare, type KeyValue, op } from '@lockstep/client';
import { checkedOptions, invalid, optionRule as rule } from '@lockstep/client/internal';
import { objectIn } from '../queue/holder-info.ts';

const earlierLimitsMax = 20;
export const limitRules = { limit: rule.wholeFrom(0) };

/**
 * Returns false if a permit of this weight could never fit, and would block the queue forever. A
 * limit of 0 is only a pause, so it allows any weight.
 */
export function allowsWeight(limit: number, weight: number): boolean {
  return limit === 0 || weight <= limit;
}

/** @throws InvalidError unless the limit {@link allowsWeight}. */
export function checkWeight(name: string, weight: number, limit: number): void {
  if (allowsWeight(limit, weight)) return;
  throw invalid(
    `a permit of weight ${weight} can never be granted: the semaphore ${JSON.stringify(name)} has a limit of ${limit}`,
  );
}

/** The limit is the total weight of the permits that can be held at the same time. */
export interface StoredLimit {
  /** The current limit. 0 pauses the semaphore. */
  readonly limit: number;
  /**
   * The limit that programs declare. `resize` does not change it, so that programs need not be
   * changed after a resize.
   */
  readonly declared: number;
  /** The limits that were set by `resize` and replaced. Programs may still declare them. */
  readonly earlier: readonly number[];
  readonly modRevision: number;
}

export function limitKey(name: string): string {
  return `${name}/limit`;
}

export function validLimitIn(kv: KeyValue | undefined): StoredLimit | undefined {
  if (kv === undefined) return undefined;
  const { limit, declared = limit, earlier } = objectIn(kv);
  if (!isLimit(limit) || !isLimit(declared)) return undefined;
  return { limit, declared, earlier: limitsIn(earlier), modRevision: kv.modRevision };
}

/** @throws InvalidError if the value is not a limit. */
export function limitIn(kv: KeyValue): StoredLimit {
  const stored = validLimitIn(kv);
  if (stored !== undefined) return stored;
  if (!isLimitRecord(kv)) throw foreignKeyError(kv);
  throw invalid(
    `the key ${kv.key} does not contain a valid limit; resize the semaphore to repair it`,
  );
}

/** Returns true for a limit, even a damaged one, and false for another program's data. */
function isLimitRecord(kv: KeyValue): boolean {
  const fields = Object.keys(objectIn(kv));
  return fields.includes('limit') && (fields.includes('declared') || fields.length === 1);
}

function foreignKeyError({ key }: KeyValue): Error {
  return invalid(
    `the key ${key} holds something other than a semaphore's limit; choose another name for the semaphore, or delete that key`,
  );
}

function limitsIn(list: unknown): readonly number[] {
  return Array.isArray(list) ? list.filter(isLimit) : [];
}

function isLimit(limit: unknown): limit is number {
  return Number.isSafeInteger(limit) && (limit as number) >= 0;
}

/** Creates the semaphore if it does not exist. */
export async function declareLimit(
  client: Client,
  name: string,
  declared: number,
  call: CallOptions,
): Promise<void> {
  await client
    .txn()
    .if(compare.missing(limitKey(name)))
    .do(op.put(limitKey(name), encode(declared, declared)))
    .commit(call);
}

export async function resize(
  client: Client,
  name: string,
  limit: number,
  call: CallOptions = {},
): Promise<void> {
  checkedOptions('resize()', { limit }, { limit: rule.required(limitRules.limit) });
  const resized = (current: KeyValue | undefined): string => {
    if (current !== undefined && !isLimitRecord(current)) throw foreignKeyError(current);
    const old = current && objectIn(current);
    const declared = isLimit(old?.declared) ? old.declared : limit;
    const had = limitsIn([old?.earlier, old?.limit].flat());
    const earlier = had.filter((one) => one !== limit && one !== declared);
    return encode(limit, declared, earlier.slice(-earlierLimitsMax));
  };
  await client.modify(limitKey(name), resized, call);
}

function encode(limit: number, declared: number, earlier: readonly number[] = []): string {
  return JSON.stringify({ limit, declared, ...(earlier.length > 0 && { earlier }) });
}
