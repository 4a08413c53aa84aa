import { limits, RequestError, wireFromBytes } from '@lockstep/client/internal/protocol';
import type { Service } from '../../../service/service.ts';
import {
  decodeAfter,
  decodeRange,
  estimateBytes,
  wireEvent,
  wirePair,
} from '../key-value-codec.ts';
import { buildWhenWritable } from '../result-builder.ts';
import type { MethodGroup } from './method-types.ts';

/**
 * Limits for one `kv.history` response. They are higher than a scan's, because each call walks all
 * keys in the range.
 */
const changesMax = 1_000;
const changesBytesMax = 1024 * 1024;

export function historyMethods(service: Service): MethodGroup<'kv.history' | 'kv.recall'> {
  return {
    'kv.history': (params, store, context) => {
      const changes = store.run('kv.history', {
        revision: params.revision ?? 0,
        after: decodeAfter(params),
        limit: Math.min(params.limit || changesMax, changesMax),
        bytesMax: changesBytesMax,
        keysOnly: params.keysOnly === true,
        ...decodeRange(params),
      });
      return buildWhenWritable(changes, context, {
        isWrite: false,
        bytes: ({ events }) =>
          estimateBytes(events.flatMap(({ kv, prevKv }) => (prevKv ? [kv, prevKv] : [kv]))),
        result: ({ events, more, completeRevision, stamp }) => ({
          header: service.header(stamp),
          events: events.map(wireEvent),
          more,
          completeRevision,
        }),
      });
    },
    'kv.recall': (params, store, context) => {
      const { revision = 0, time = 0 } = params;
      if (revision > 0 === time > 0) {
        throw new RequestError('invalid_params', 'set either params.revision or params.time');
      }
      const recalled = store.run('kv.recall', {
        revision,
        time,
        after: decodeAfter(params),
        bytesMax: limits.scanChunkBytesMax,
        ...decodeRange(params),
      });
      return buildWhenWritable(recalled, context, {
        isWrite: false,
        bytes: ({ kvs, unknown }) => estimateBytes(kvs) + estimateBytes(unknown),
        result: ({ kvs, unknown, after, complete, stamp }) => ({
          header: service.header(stamp),
          kvs: kvs.map(wirePair),
          unknown: unknown.map(wirePair),
          after: after === undefined ? undefined : wireFromBytes(after),
          complete,
        }),
      });
    },
  };
}
