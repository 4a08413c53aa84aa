import { RequestError } from '@lockstep/client/internal/protocol';
import { Writer } from '../../core/base/codec.ts';
import { crc32c } from '../../core/base/crc32c.ts';
import { writeMessage } from '../../core/messages/log-codec.ts';
import { keyValueMessage } from '../../core/messages/requests.ts';
import type { KeyValue } from '../../core/model.ts';
import type { StoreView } from '../../core/mvcc/store-view.ts';
import type { Member } from '../member.ts';

/** Limits per event loop iteration: the number of key versions, and the size of their values. */
const pairsPerSlice = 500;
const bytesPerSlice = 256 * 1024;
/** All builds hash only the fields that existed at this cluster version. */
const hashedVersion = 1;

/** Returns the hash of a view up to `revision`, computed in slices. Releases the view. */
export async function hashHistory(
  member: Pick<Member, 'pause' | 'running'>,
  view: StoreView,
  revision: number,
): Promise<number> {
  let hash = 0;
  const writer = new Writer(4096);
  let pairs = 0;
  const hashBuffered = (): void => {
    const bytes = writer.written();
    hash = crc32c(bytes, 0, bytes.length, hash);
    writer.reset();
    pairs = 0;
  };
  try {
    for (const kv of versionsUpTo(view, revision)) {
      writeMessage(writer, keyValueMessage, kv, hashedVersion);
      if (++pairs < pairsPerSlice && writer.length < bytesPerSlice) continue;
      hashBuffered();
      await new Promise<void>((resolve) => member.pause(resolve));
      if (!member.running) throw new RequestError('server_stopped');
    }
    hashBuffered();
    return hash;
  } finally {
    view.release();
  }
}

function* versionsUpTo(view: StoreView, revision: number): Generator<KeyValue> {
  yield* view.base();
  for (const kv of view.events()) {
    if (kv.modRevision > revision) return;
    yield kv;
  }
}
