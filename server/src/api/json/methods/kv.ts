import { limits, type ScanResult } from '@lockstep/client/internal/protocol';
import type { Service } from '../../../service/service.ts';
import type { ScanReply, Stamped } from '../../../store.ts';
import {
  decodeAfter,
  decodeRange,
  estimateBytes,
  pairOverheadBytes,
  wirePairs,
} from '../key-value-codec.ts';
import {
  deleteRangeRequest,
  putRequest,
  rangeRequest,
  readOptions,
  validateOnce,
} from '../requests.ts';
import { buildWhenWritable, type ResultBuilder, resultBuilder } from '../result-builder.ts';
import { countQueue } from './count-lock-queue.ts';
import { historyMethods } from './key-history.ts';
import type { MethodGroup } from './method-types.ts';
import { scanQueue } from './scan-lock-queue.ts';
import { txnMethod } from './txn.ts';

/**
 * Maximum key-value pairs per scan chunk. Needed because the store's byte limit ignores
 * {@link pairOverheadBytes}.
 */
const chunkPairsMax = Math.floor(limits.scanChunkBytesMax / pairOverheadBytes);

export function kvMethods(service: Service): MethodGroup<'kv.'> {
  const putAnswer = resultBuilder(service, 'put', true);
  const rangeAnswer = resultBuilder(service, 'range', false);
  const deleteAnswer = resultBuilder(service, 'deleteRange', true);
  const scanAnswer: ResultBuilder<Stamped<ScanReply>, ScanResult> = {
    isWrite: false,
    bytes: ({ kvs }) => estimateBytes(kvs),
    result: ({ revision, kvs, more, stamp }, values) => ({
      header: service.header(stamp),
      revision,
      kvs: wirePairs(kvs, values),
      more,
    }),
  };
  return {
    'kv.put': (params, store, context) => {
      const request = putRequest(params);
      const put = store.run('kv.put', request, { once: validateOnce(params.once) });
      return request.prevKv
        ? buildWhenWritable(put, context, putAnswer)
        : put.then(putAnswer.result);
    },
    'kv.range': (params, store, context) => {
      const range = store.run('kv.range', rangeRequest(params), readOptions(params));
      return buildWhenWritable(range, context, rangeAnswer);
    },
    'kv.scan': (params, store, context) => {
      const request = {
        after: decodeAfter(params),
        revision: params.revision ?? 0,
        limit: Math.min(params.limit || chunkPairsMax, chunkPairsMax),
        bytesMax: limits.scanChunkBytesMax,
        keysOnly: params.keysOnly === true,
        ...decodeRange(params),
      };
      const scan = params.queueOnly
        ? scanQueue(store, { ...request, limit: params.limit ?? 0 }, readOptions(params))
        : store.run('kv.scan', request, readOptions(params));
      return buildWhenWritable(scan, context, scanAnswer);
    },
    'kv.countQueue': async (params, store) => {
      const { blocking, weight, stamp } = await countQueue(store, params);
      return { header: service.header(stamp), blocking, weight };
    },
    'kv.deleteRange': (params, store, context) => {
      const request = deleteRangeRequest(params);
      const deleted = store.run('kv.deleteRange', request, {
        once: validateOnce(params.once),
      });
      return buildWhenWritable(deleted, context, {
        ...deleteAnswer,
        result: (reply) => {
          const result = deleteAnswer.result(reply);
          return request.prevKv && reply.deleted === 0 ? { ...result, prevKvs: [] } : result;
        },
      });
    },
    ...historyMethods(service),
    'kv.shape': (params, _store, context) =>
      buildWhenWritable(service.visibleShape(params, context.caller), context, {
        isWrite: false,
        bytes: ({ shape }) => shape?.text.length ?? 0,
        result: ({ shape, stamp }) => ({ header: service.header(stamp), shape }),
      }),
    'kv.txn': txnMethod(service),
    'kv.compact': async (params, store) => {
      const { revision, physical = false, advance = false } = params;
      const request = { revision, physical, advance };
      const { stamp } = await store.run('kv.compact', request, {
        once: validateOnce(params.once),
      });
      return { header: service.header(stamp) };
    },
  };
}
