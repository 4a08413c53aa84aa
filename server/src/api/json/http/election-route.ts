import {
  isQueueKeyOf,
  kindInQueueKey,
  RequestError,
  type WireBytes,
  type WireKeyValue,
  wireFromBytes,
} from '@lockstep/client/internal/protocol';
import type { JsonApi } from '../json-api.ts';
import type { CallContext } from '../methods/method-types.ts';
import { decodePercent, type RequestTarget } from './url.ts';

export const electionPath = '/v1/election/';

export interface ElectionLeader {
  readonly value: WireBytes;
  /**
   * The leader's identity; empty if it was elected through another client, such as `etcdctl elect`.
   */
  readonly identity: string;
  /** The fencing token of the term. */
  readonly token: number;
  /**
   * When the term started, by the leader's clock. Absent if it was elected through another client.
   */
  readonly since?: string | undefined;
  readonly lease: string;
}

/**
 * Protocol [W-57]: returns the leader of an election or a periodic job. The package
 * `@lockstep/election` defines its keys.
 * @throws RequestError `not_found` if there is no leader.
 */
export async function readLeader(
  api: JsonApi,
  { path, query }: RequestTarget,
  context: CallContext,
): Promise<ElectionLeader> {
  const name = parseElectionName(path);
  if (query !== '')
    throw new RequestError(
      'invalid_params',
      `${electionPath}NAME does not accept query parameters`,
    );
  const { first, record } = await readFirstCandidate(api, name, context);
  const { identity, since, inOffice } = record === undefined ? foreignRecord : fieldsOf(record);
  if (first === undefined || inOffice !== true) {
    throw new RequestError('not_found', `the election ${JSON.stringify(name)} has no leader`);
  }
  const start = new Date(typeof since === 'number' ? since : Number.NaN);
  return {
    value: first.value,
    identity: typeof identity === 'string' ? identity : '',
    token: first.createRevision,
    since: Number.isNaN(start.getTime()) ? undefined : start.toISOString(),
    lease: first.lease ?? '0',
  };
}

/** How many keys the first read fetches. Unrelated keys may be older than the candidates' keys. */
const initialKeyLimit = 16;

/**
 * Reads the oldest candidate and its metadata record. Lists only a few keys first, since the queue
 * may be long and its values large.
 */
async function readFirstCandidate(
  api: JsonApi,
  name: string,
  context: CallContext,
): Promise<{ readonly first?: WireKeyValue; readonly record?: WireKeyValue | undefined }> {
  const [candidates, records] = [`${name}/`, `${name}.candidates/`];
  for (let limit = initialKeyLimit; ;) {
    const queue = { prefix: candidates, sortTarget: 'create', sortOrder: 'ascend' } as const;
    const keys = [
      { range: { ...queue, keysOnly: true, limit } },
      // Check permission for the records up front, so that an unauthorized caller gets the same
      // error whether or not there are candidates.
      { range: { prefix: records, keysOnly: true, limit: 1 } },
    ];
    const [found] = (await api.call('kv.txn', { success: keys }, context)).results;
    const candidate = found?.range?.kvs.find((kv) => isCandidate(kv, candidates));
    if (candidate === undefined) {
      if (found?.range?.more !== true) return {};
      limit *= initialKeyLimit;
      continue;
    }
    const { key, createRevision: operand } = candidate;
    const record = records + String(key).slice(candidates.length);
    const { succeeded, results } = await api.call(
      'kv.txn',
      {
        compare: [{ key, target: 'create', operator: '=', operand }],
        success: [{ range: { key } }, { range: { key: record } }],
      },
      context,
    );
    const [first, recorded] = results.map(({ range }) => range?.kvs[0]);
    // Retry if the candidate left between the two reads.
    if (succeeded && first !== undefined) return { first, record: recorded };
  }
}

/**
 * The record assumed for candidates from other clients, such as etcdctl. They write none, and lead
 * as soon as they are first in the queue.
 */
const foreignRecord: Readonly<Record<string, unknown>> = { inOffice: true };

function parseElectionName(path: string): string {
  const name = wireFromBytes(decodePercent(path.slice(electionPath.length)));
  if (typeof name === 'string' && name !== '') return name;
  throw new RequestError(
    'invalid_params',
    `the path must include a UTF-8 election name: ${electionPath}NAME`,
  );
}

function isCandidate({ key, lease }: WireKeyValue, prefix: string): boolean {
  if (typeof key !== 'string' || lease === undefined) return false;
  const last = key.slice(prefix.length);
  const kind = kindInQueueKey(last);
  const isElection = kind === undefined || kind === 'election' || kind === 'job';
  return isElection && !last.includes('/') && isQueueKeyOf(lease, last);
}

function fieldsOf({ value }: WireKeyValue): Readonly<Record<string, unknown>> {
  try {
    const fields: unknown = typeof value === 'string' ? JSON.parse(value) : undefined;
    return typeof fields === 'object' && fields !== null ? { ...fields } : {};
  } catch {
    return {};
  }
}
