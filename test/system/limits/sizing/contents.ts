/** The ways to fill a quota. */
import { allKeys } from './requests.ts';

type Send = (path: string, body: object) => Promise<unknown>;

export interface Content {
  /** Writes the keys of a batch. */
  write(send: Send, batch: number): Promise<unknown>;
  /** The request that deletes every key in one log entry. */
  readonly deleteAll: readonly [path: string, body: object];
}

const deletePrefix = ['/v3/kv/deleterange', { ...allKeys, prev_kv: true }];

function putKeys(send, batch, count, { value = '12', padding = '', leaseOf = () => undefined }) {
  const success = Array.from({ length: count }, (_, at) => {
    const key = `k${(batch * count + at).toString(36)}${padding}`;
    return { put: { key, value, lease: leaseOf(at) } };
  });
  return send('/v1/kv.txn', { large: true, success });
}

const leaseId = (number) => String(7_000_000_000_000_000_000n + BigInt(number));
const grant = (send, id) => send('/v1/lease.grant', { id, ttl: 86_400 });

export const contents: Record<string, Content> = {
  'small keys': {
    write: (send, batch) => putKeys(send, batch, 2_000, {}),
    deleteAll: deletePrefix,
  },
  'large values': {
    write: (send, batch) => putKeys(send, batch, 1, { value: 'v'.repeat(1_000_000) }),
    deleteAll: deletePrefix,
  },
  'long keys': {
    write: (send, batch) => putKeys(send, batch, 100, { padding: '-'.repeat(4_000) }),
    deleteAll: deletePrefix,
  },
  'keys on one lease': {
    async write(send, batch) {
      await grant(send, leaseId(0));
      await putKeys(send, batch, 2_000, { leaseOf: () => leaseId(0) });
    },
    deleteAll: ['/v1/lease.revoke', { id: leaseId(0) }],
  },
  'keys with a lease each': {
    async write(send, batch) {
      const ids = Array.from({ length: 64 }, (_, at) => leaseId(batch * 64 + at));
      await Promise.all(ids.map((id) => grant(send, id)));
      await putKeys(send, batch, ids.length, { leaseOf: (at) => ids[at] });
    },
    deleteAll: deletePrefix,
  },
};
