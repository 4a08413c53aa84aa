import {
  type ByteString,
  type WireBytes,
  type WireUsage,
  wireFromBytes,
} from '@lockstep/client/internal/protocol';
import type { Usage } from '../../../core/usage-model.ts';
import type { Service } from '../../../service/service.ts';
import { decodeKey } from '../key-value-codec.ts';
import { buildWhenWritable } from '../result-builder.ts';
import type { Method } from './method-types.ts';

/** Keeps the result small even if every name has the maximum length of a key. */
const nameBytesMax = 1024;

/** Protocol [W-89]. */
export function usageMethod(service: Service): Method<'maintenance.usage'> {
  return ({ under = '' }, store, context) => {
    const measured = store.run('maintenance.usage', { prefix: decodeKey(under, 'under') });
    return buildWhenWritable(measured, context, {
      isWrite: false,
      bytes: ({ folders }) => (folders.length + 2) * 2 * nameBytesMax,
      result: (reply) => ({
        header: service.header(reply.stamp),
        folders: reply.folders.map(({ folder, usage }) => ({
          folder: wireName(folder),
          ...wireUsage(usage),
        })),
        otherFolders: { count: reply.otherFolderCount, ...wireUsage(reply.otherFolders) },
        directKeys: wireUsage(reply.directKeys),
        total: wireUsage(reply.total),
        partial: reply.isPartial,
      }),
    });
  };
}

function wireUsage({ keys, bytes, historyBytes, newestKey }: Usage): WireUsage {
  return { keys, bytes, historyBytes, newestKey: keys === 0 ? undefined : wireName(newestKey) };
}

function wireName(name: ByteString): WireBytes {
  return wireFromBytes(name.slice(0, nameBytesMax) as ByteString);
}
